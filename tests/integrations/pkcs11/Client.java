import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.security.Key;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.SecureRandom;
import java.security.Security;
import java.security.Signature;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;

/**
 * A long-running Java program for jvm.py. It answers each line of its input with a result or an exception.
 */
public class Client {
    static final HexFormat HEX = HexFormat.of();
    static final Map<String, Key> keys = new HashMap<>();
    static Provider token;

    static Key key(String alias) throws Exception {
        if (!keys.containsKey(alias)) {
            KeyStore store = KeyStore.getInstance("PKCS11", token);
            store.load(null, "unused".toCharArray());
            keys.put(alias, store.getKey(alias, null));
        }
        return keys.get(alias);
    }

    static String gcm(int mode, String[] words) throws Exception {
        Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding", token);
        if (words[2].equals("default")) {
            cipher.init(mode, key(words[1]));
        } else {
            cipher.init(mode, key(words[1]), new GCMParameterSpec(128, HEX.parseHex(words[2])));
        }
        cipher.updateAAD("header".getBytes(StandardCharsets.US_ASCII));
        return HEX.formatHex(cipher.getIV()) + " " + HEX.formatHex(cipher.doFinal(HEX.parseHex(words[3])));
    }

    static String perform(String[] words) throws Exception {
        switch (words[0]) {
        case "encrypt":
            return gcm(Cipher.ENCRYPT_MODE, words);
        case "decrypt":
            return gcm(Cipher.DECRYPT_MODE, words);
        case "sign":
            Signature signature = Signature.getInstance("SHA256withECDSA", token);
            signature.initSign((PrivateKey) key(words[1]));
            signature.update(HEX.parseHex(words[2]));
            return HEX.formatHex(signature.sign());
        case "digest":
            MessageDigest digest = MessageDigest.getInstance("SHA-256", token);
            digest.update(HEX.parseHex(words[1]));
            return HEX.formatHex(((MessageDigest) digest.clone()).digest()) + " " + HEX.formatHex(digest.digest());
        default:
            byte[] random = new byte[32];
            SecureRandom.getInstance("PKCS11", token).nextBytes(random);
            return HEX.formatHex(random);
        }
    }

    public static void main(String[] args) throws Exception {
        token = Security.getProvider("SunPKCS11").configure("java.cfg");
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        for (String line; (line = in.readLine()) != null;) {
            try {
                System.out.println(perform(line.split(" ")));
            } catch (Exception e) {
                System.out.println("refused: " + e);
            }
        }
    }
}
