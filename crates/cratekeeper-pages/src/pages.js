// Comfort only: every page works without this script.
'use strict';

// Browsers offer the clipboard only on HTTPS and on this machine.
if (navigator.clipboard) {
  for (const figure of document.querySelectorAll('.copy')) {
    const button = document.createElement('button');
    const name = figure.querySelector('figcaption');
    button.type = 'button';
    button.textContent = 'Copy';
    if (name) button.setAttribute('aria-label', `Copy ${name.textContent}`);
    button.addEventListener('click', async () => {
      try {
        await navigator.clipboard.writeText(figure.querySelector('code').textContent);
        button.textContent = 'Copied';
      } catch {
        button.textContent = 'Failed';
      }
      setTimeout(() => { button.textContent = 'Copy'; }, 2000);
    });
    figure.append(button);
  }
}

// Browsers also wrap lines after a hyphen, so that `--registry` looks like two words. Without this script, long commands scroll instead.
for (const code of document.querySelectorAll(':is(.steps, .install, .command) .copy code')) {
  const span = (...parts) => {
    const element = document.createElement('span');
    element.append(...parts);
    return element;
  };
  const words = (line) => line.split(/(\S+)/).map((part, index) => (index % 2 ? span(part) : part));
  code.replaceChildren(...code.textContent.match(/.*\n|.+/g).map((line) => span(...words(line))));
  code.className = 'words';
}

// Sign-in works only at the address in the registry's configuration, so people should not type a token elsewhere. If the address leads back
// here, or only to the visitor's own computer, it is wrong, and an administrator must correct it.
const signIn = document.querySelector('[data-site]');
if (signIn) {
  const { origin, hostname } = new URL(signIn.dataset.site);
  const isLocal = (host) => /^(localhost|127\..*|\[::1\])$/.test(host);
  const leadsAway = isLocal(location.hostname) || !isLocal(hostname);
  const query = new URLSearchParams(location.search);
  if (origin !== location.origin && leadsAway && !query.has('moved')) {
    query.set('moved', '');
    location.replace(`${origin}${location.pathname}?${query}${location.hash}`);
  } else if (origin !== location.origin) {
    const notice = document.createElement('p');
    notice.className = 'notice bad';
    notice.textContent = `You can sign in only at ${origin}. If that is wrong, an administrator must correct http.public_url.`;
    signIn.before(notice);
  }
}

// The link of an invitation ends with its secret, which browsers do not send. So the form has to contain it.
const invitation = document.querySelector('[name=invitation]');
if (invitation && location.hash.length > 1) {
  const label = invitation.closest('label');
  invitation.type = 'hidden';
  invitation.value = location.hash;
  label.replaceWith(invitation);
}

// A double click sends a form only once.
let sent = -Infinity;
document.addEventListener('submit', (event) => {
  if (event.timeStamp - sent < 1000) event.preventDefault();
  else sent = event.timeStamp;
});

// A part of a page with `data-refresh` is loaded again after that many seconds, until the visitor pauses it.
const live = document.querySelector('[data-refresh]');
if (live) {
  const button = document.createElement('button');
  let paused = false;
  const show = () => { button.textContent = paused ? 'Refresh automatically' : 'Pause refresh'; };
  button.type = 'button';
  button.className = 'small refresh';
  button.addEventListener('click', () => { paused = !paused; show(); });
  show();
  const old = document.createElement('p');
  old.className = 'notice bad';
  old.textContent = 'The registry does not respond. This is an earlier state.';
  old.setAttribute('role', 'alert');
  live.before(button);
  setInterval(async () => {
    if (paused || document.hidden) return;
    try {
      const response = await fetch(location.href, { signal: AbortSignal.timeout(15000) });
      // The session is over, or the visitor has lost the right to see this page.
      if ([401, 403].includes(response.status)) {
        location.reload();
        return;
      }
      const page = new DOMParser().parseFromString(await response.text(), 'text/html');
      live.replaceChildren(...page.querySelector('[data-refresh]').childNodes);
      document.querySelector('.health')?.replaceChildren(...page.querySelector('.health').childNodes);
      old.remove();
    } catch {
      // The node may be restarting. The next attempt follows.
      if (!old.isConnected) live.before(old);
      const state = document.querySelector('.health .dot');
      if (state) Object.assign(state, { className: 'dot', textContent: 'Cluster' });
    }
  }, 1000 * Number(live.dataset.refresh));
}

// On narrow screens, only some tabs are visible. The current one is among them.
for (const tab of document.querySelectorAll('.tabs [aria-current]')) {
  tab.parentElement.scrollLeft = tab.offsetLeft - tab.parentElement.offsetLeft - 40;
}

// As on crates.io and docs.rs, `/` and `s` go to the search.
const search = document.querySelector('.find input');
document.addEventListener('keydown', (event) => {
  const isTyping = event.target.closest('input, select, textarea, [contenteditable]');
  if (!search || isTyping || event.ctrlKey || event.metaKey || event.altKey || !['/', 's'].includes(event.key)) return;
  event.preventDefault();
  search.focus();
  search.select();
});

// A click elsewhere and the key Escape close a menu.
for (const menu of document.querySelectorAll('.menu')) {
  document.addEventListener('click', (event) => { if (!menu.contains(event.target)) menu.open = false; });
  menu.addEventListener('keydown', (event) => {
    if (event.key !== 'Escape') return;
    menu.open = false;
    menu.querySelector('summary').focus();
  });
}

// A click on the number of a line selects the line, and the address leads to it.
for (const lines of document.querySelectorAll('.lines')) {
  lines.addEventListener('click', (event) => {
    const line = event.target;
    if (line.className === 'line' && event.offsetX < 48) location.hash = line.id;
  });
}
