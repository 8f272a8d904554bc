/**
 * Runs in the browser before Temporal's UI, and makes the gate's refusals readable:
 *
 * - The UI goes to the login page if a status is the number 403. It only displays the string '403'.
 * - Its pages and toasts show the status text, which HTTP/2 doesn't have, and not the message.
 * - It looks up an address without a run id in the list of workflows, so it would call a hidden workflow "not found".
 */
export const REFUSAL_SCRIPT = `{
  const send = window.fetch;
  window.fetch = async (...args) => {
    const response = await send(...args);
    if (response.status !== 403 || !response.url.startsWith(location.origin + '/api/')) return response;
    const { message } = await response.clone().json();
    return Object.defineProperties(response, { status: { value: '403' }, statusText: { value: message } });
  };

  if (/^\\/namespaces\\/[^/]+\\/workflows\\/(?!start-workflow$)[^/]+$/.test(location.pathname)) {
    const authorization = 'Bearer ' + JSON.parse(localStorage.AuthUser ?? '{}').accessToken;
    fetch('/api/v1' + location.pathname, { headers: { authorization } }).then(({ status, statusText }) => {
      if (status !== '403') return;
      const element = (name, properties) => Object.assign(document.createElement(name), properties);
      const notice = element('main', { role: 'alert', style: 'height: 100vh; display: grid; place-content: center; gap: 1rem' });
      notice.append(
        element('h1', { textContent: 'Permission denied' }),
        element('p', { textContent: statusText }),
        element('a', { textContent: 'Back to your workflows', href: '/', rel: 'external', style: 'text-decoration: underline' }),
      );
      document.body.replaceChildren(notice);
    });
  }
}`;
