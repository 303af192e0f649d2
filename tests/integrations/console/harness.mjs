// A simulated constellation, its console and Chromium.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';

const children = new Set();
process.on('exit', () => children.forEach((child) => child.kill()));

export const pleiad = (...words) =>
  execFileSync(process.env.PLEIAD, words, { encoding: 'utf8', input: 'a secret', stdio: 'pipe' });

/** Starts a command. `done` resolves to its exit status, and `find` waits for a pattern in its output. */
export function start(program, ...words) {
  const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'pipe'] });
  const job = { child, output: '', done: once(child, 'close').then(([status]) => status) };
  children.add(child);
  for (const stream of [child.stdout, child.stderr]) createInterface(stream).on('line', (line) => (job.output += `${line}\n`));
  job.find = async (pattern) => {
    for (let tries = 0; !pattern.test(job.output); tries++) {
      if (tries > 3000) throw new Error(`no ${pattern} in: ${job.output}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    return job.output.match(pattern)[1];
  };
  return job;
}

export async function startConsole(port = 0, ...options) {
  const job = start(process.env.PLEIAD, 'console', '--listen', `127.0.0.1:${port}`, '--json', '--deadline', '30000', ...options);
  const stop = () => job.child.kill() && job.done;
  return { ...JSON.parse(await job.find(/^(\{"url".*)$/m)), stop };
}

export const launch = (...args) => chromium.launch({
  executablePath: process.env.CHROMIUM || process.env.PATH.split(':').map((dir) => `${dir}/chromium`).find(existsSync),
  env: { ...process.env, HOME: process.cwd() }, // Chromium writes caches and crash reports there
  args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
    '--disable-sync', ...args],
});

/** A person's own browser profile, with an authenticator that verifies its user. */
export async function person(browser) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale: 'en-GB' });
  const page = await context.newPage();
  const devtools = await context.newCDPSession(page);
  page.setDefaultTimeout(30000);
  await devtools.send('WebAuthn.enable');
  await devtools.send('WebAuthn.addVirtualAuthenticator', {
    options: { protocol: 'ctap2', transport: 'internal', hasResidentKey: true, hasUserVerification: true, isUserVerified: true },
  });
  return page;
}

export const click = (page, name) => page.getByRole('button', { name, exact: true }).last().click();
export const see = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();

export async function signIn(page, link, title = 'Inbox') {
  await page.goto(link);
  await click(page, 'Sign in');
  await page.getByRole('heading', { name: title }).waitFor();
}

/** Checks that the page fits a phone. With SCREENSHOTS=DIR it also saves it at both widths, in light and dark. */
export async function look(page, name) {
  for (const [size, width] of [['narrow', 375], ['wide', 1280]]) {
    await page.setViewportSize({ width, height: 800 });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, `${name} scrolls sideways`);
    if (!process.env.SCREENSHOTS) continue;
    // A window as tall as the page keeps the navigation at its edge.
    await page.setViewportSize({ width, height: await page.evaluate(() => document.documentElement.scrollHeight) });
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}-${size}-${colorScheme}.png` });
    }
  }
}

/** Reports steps as TAP. A failed step prints the pages and ends the run; `finish` checks what the pages did. */
export function story(browser, pages, url) {
  const complaints = [];
  let steps = 0;
  for (const page of pages) {
    page.on('pageerror', (error) => complaints.push(error.message));
    page.on('console', (message) => /Content Security|Trusted/.test(message.text()) && complaints.push(message.text()));
    page.on('request', (request) => request.url().replace('blob:', '').startsWith(url) || complaints.push(request.url()));
  }
  async function step(name, run) {
    try {
      await run();
      console.log(`ok ${++steps} - ${name}`);
    } catch (error) {
      const texts = await Promise.all(pages.map((page) => page.locator('body').innerText()));
      console.log(`not ok ${++steps} - ${name}\n${[error.stack, error.stderr, ...texts].join('\n--\n').replace(/^/gm, '# ')}`);
      await browser.close();
      process.exit(1);
    }
  }
  async function finish() {
    await step('no script failed, and nothing was loaded from elsewhere', () => assert.deepEqual(complaints, []));
    await browser.close();
    console.log(`1..${steps}`);
  }
  return { step, finish };
}
