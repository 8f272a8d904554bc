/** Sends the forms of the buttons, and shows the answers in the page's dialog. */
import { fetchInSession } from './session.js';

const dialog = document.querySelector('dialog');
const [content, status] = dialog.children;
/** Only the answer to the latest request is shown. */
let requests = 0;

async function send(form) {
  const request = ++requests;
  const fields = Object.fromEntries(new FormData(form));
  if (!dialog.open) {
    content.replaceChildren();
    dialog.showModal();
  }
  content.inert = true;
  status.textContent = fields.confirmed ? 'Sending …' : 'Finding out what will happen …';
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(fields) };
  const { markup, url, error } = await fetchInSession(form.dataset.action, options)
    .then(JSON.parse)
    .catch((error) => ({ error }));
  if (request !== requests) return;
  if (url) {
    dialog.close();
    return location.assign(url);
  }
  content.inert = false;
  const outcome = fields.confirmed ? 'It may have been carried out. It is safe to press the button again.' : 'Nothing was changed.';
  status.textContent = error ? `The request has failed: ${error.message}. ${outcome}` : '';
  if (markup) content.innerHTML = markup;
}

addEventListener('submit', (event) => {
  if (!event.target.dataset.action) return;
  event.preventDefault();
  void send(event.target);
});
// The second click of a double click must not confirm what the first one has opened.
dialog.addEventListener('click', (event) => event.detail > 1 && event.target.matches('button') && event.preventDefault());
// A proposal holds only for the values that it was made for.
dialog.addEventListener('input', () => content.querySelector('.proposal')?.remove());
