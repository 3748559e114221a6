"use strict";
const main = document.querySelector("main"), stale = document.querySelector("#stale");
const copied = document.querySelector("#copied");
let copiedTimer;

// fetch refuses a relative address where the page's own has a password in it.
const address = path => new URL(path, location.origin + location.pathname);

// Behind a frontend, another program may respond, such as a login page. Its text is neither a state nor a result.
async function request(path, options) {
  const reply = await fetch(address(path), options);
  if (!reply.headers.has("Buoy-Console")) throw new Error("another program has responded");
  return reply;
}

// Changes only what differs, so the reader keeps focus, selection, and the entries that are open.
function patch(shown, wanted) {
  const children = [...wanted.childNodes];
  children.forEach((next, i) => {
    const here = shown.childNodes[i] ?? null;
    const old = next.id ? [...shown.children].find(c => c.id === next.id) : here;
    if (!old || old.nodeName !== next.nodeName || old.id !== next.id) {
      shown.insertBefore(next, here);
    } else if (old.nodeType !== Node.ELEMENT_NODE) {
      if (old.data !== next.data) old.data = next.data;
    } else {
      if (old !== here) shown.insertBefore(old, here);
      for (const name of new Set([...old.getAttributeNames(), ...next.getAttributeNames()])) {
        const value = next.getAttribute(name);
        if (name === "open" || value === old.getAttribute(name)) continue;
        if (value === null) old.removeAttribute(name); else old.setAttribute(name, value);
      }
      if (!old.hasAttribute("data-own")) patch(old, next);
    }
  });
  while (shown.childNodes.length > children.length) shown.lastChild.remove();
}

async function refresh() {
  let trouble = "The console does not answer, so this page is out of date. Try the other node's.";
  try {
    const reply = await request("state", { signal: AbortSignal.timeout(6000) });
    if (reply.status === 401) trouble = "The password has changed, so this page is out of date. Load it again.";
    if (!reply.ok) throw new Error(reply.statusText);
    const next = document.createElement("template");
    next.innerHTML = await reply.text();
    const focused = document.activeElement;
    patch(main, next.content);

    // An element that moves loses the focus.
    if (focused.isConnected && focused !== document.activeElement) focused.focus({ preventScroll: true });
    stale.hidden = true;
  } catch {
    if (stale.textContent !== trouble) stale.textContent = trouble;
    stale.hidden = false;
  }
  const verdict = stale.hidden ? main.querySelector("#verdict").textContent : "No answer";
  document.title = `${verdict} · ${main.querySelector("h1").textContent}`;
  setTimeout(refresh, 1000);
}

// Browsers offer navigator.clipboard only with HTTPS and on localhost. If all fails, the text stays selected.
async function copy(element) {
  getSelection().selectAllChildren(element);
  let done;
  try {
    await navigator.clipboard.writeText(element.textContent);
    done = true;
  } catch {
    done = document.execCommand("copy");
  }
  copied.textContent = done ? `Copied: ${element.textContent}` : "The text is selected. Copy it with your browser.";
  clearTimeout(copiedTimer);
  copiedTimer = setTimeout(() => copied.replaceChildren(), 3000);
}

main.addEventListener("click", async ({ target }) => {
  if (target.matches(".copy")) return copy(target.previousElementSibling);
  const { action, ask } = target.dataset;
  if (!action || !confirm(ask)) return;
  try {
    const reply = await request(action, { method: "POST", headers: { "X-Requested-With": "console" } });
    const said = await reply.text();
    if (said) alert(said);
  } catch {
    alert("The console did not answer. Look at the state before you try again.");
  }
});

refresh();
