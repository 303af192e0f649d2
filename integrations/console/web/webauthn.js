// Passkeys, through the Web Authentication API.

/** @param {ArrayBuffer} bytes */
const encode = (bytes) =>
  btoa(String.fromCharCode(...new Uint8Array(bytes))).replace(/\+/g, '-').replace(/\//g, '_').replace(/=/g, '');

/** @param {string} text base64url */
const decode = (text) => Uint8Array.from(atob(text.replace(/-/g, '+').replace(/_/g, '/')), (c) => c.charCodeAt(0));

/** @param {string} text base64url */
export const hex = (text) => Array.from(decode(text), (byte) => byte.toString(16).padStart(2, '0')).join('');

/** @param {() => Promise<Credential | null>} ceremony @param {string} cancelled */
async function run(ceremony, cancelled) {
  if (!window.PublicKeyCredential) throw new Error('This browser has no passkeys. Open the link in another one.');
  try {
    return /** @type {PublicKeyCredential} */ (await ceremony());
  } catch (error) {
    throw error instanceof DOMException && error.name === 'NotAllowedError' ? new Error(cancelled) : error;
  }
}

/**
 * Where the CBOR item at `at` has its contents, and where it ends (RFC 8949, definite lengths).
 * @param {DataView} data @param {number} at @returns {{start: number, end: number}}
 */
function item(data, at) {
  const major = data.getUint8(at) >> 5;
  let value = data.getUint8(at++) & 31;
  if (value >= 24) {
    const end = at + 2 ** (value - 24);
    for (value = 0; at < end; at++) value = value * 256 + data.getUint8(at);
  }
  const start = at;
  if (major === 2 || major === 3) at += value;
  for (let left = [0, 0, 0, 0, value, 2 * value, 1, 0][major]; left > 0; left--) at = item(data, at).end;
  return { start, end: at };
}

/**
 * The COSE key in an attestation object (WebAuthn 3, sections 6.5.1 and 6.5.4). KeePassXC leaves the
 * key out of getAuthenticatorData().
 * @param {ArrayBuffer} buffer
 */
function publicKey(buffer) {
  const data = new DataView(buffer);
  for (let at = item(data, 0).start; at < buffer.byteLength;) {
    const name = item(data, at);
    const value = item(data, name.end);
    if (new TextDecoder().decode(buffer.slice(name.start, name.end)) === 'authData') {
      const start = value.start + 55 + data.getUint16(value.start + 53);
      return buffer.slice(start, item(data, start).end);
    }
    at = value.end;
  }
  throw new Error('The new passkey came without a public key. Try another passkey manager.');
}

/** @param {string} name */
export async function register(name) {
  const credential = await run(() => navigator.credentials.create({
    publicKey: {
      rp: { name: 'Pleiad', id: location.hostname },
      user: { id: crypto.getRandomValues(new Uint8Array(16)), name, displayName: name },
      challenge: crypto.getRandomValues(new Uint8Array(32)),
      pubKeyCredParams: [-7, -8, -257].map((alg) => ({ type: 'public-key', alg })), // ES256, EdDSA, RS256
      authenticatorSelection: { userVerification: 'required', residentKey: 'preferred' },
    },
  }), 'No passkey was created. It was cancelled, or the browser does not trust this site\u2019s certificate.');
  const response = /** @type {AuthenticatorAttestationResponse} */ (credential.response);
  return { name, credential_id: encode(credential.rawId), public_key: encode(publicKey(response.attestationObject)) };
}

/**
 * The passkeys of a request's policy that work at this address.
 * @param {Challenge} summary
 */
export const usable = (summary) => summary.passkeys.filter((passkey) => passkey.origins.includes(location.origin));

/** @param {Challenge} summary */
export async function approve(summary) {
  const passkeys = usable(summary);
  const credential = await run(() => navigator.credentials.get({
    publicKey: {
      challenge: decode(summary.challenge),
      rpId: passkeys[0].rp_id,
      allowCredentials: passkeys.map((passkey) => ({ type: 'public-key', id: decode(passkey.credential_id) })),
      userVerification: 'required',
    },
  }), 'Nothing was signed. It was cancelled, or this device has no passkey that counts for this request.');
  const response = /** @type {AuthenticatorAssertionResponse} */ (credential.response);
  return {
    credential_id: encode(credential.rawId),
    authenticator_data: encode(response.authenticatorData),
    client_data: encode(response.clientDataJSON),
    signature: encode(response.signature),
  };
}
