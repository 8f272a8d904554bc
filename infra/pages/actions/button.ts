import { PAGES_ROUTE } from '../../../services/base/page-links.ts';
import type { Query } from '../contract.ts';
import { type Content, type Html, html } from '../html.ts';
import { hiddenFields } from '../widgets.ts';
import type { ActionName } from './contract.ts';

export const ACTIONS_ROUTE = `${PAGES_ROUTE}/actions/`;

/** `assets/actions.js` sends it. Without scripts, the method `dialog` does nothing. */
export const actionForm = (action: ActionName, content: Content): Html =>
  html`<form method="dialog" data-action="${ACTIONS_ROUTE}${action}">${content}</form>`;

export const button = (action: ActionName, label: string, fields: Query): Html =>
  actionForm(action, html`${hiddenFields(fields)}<button>${label}</button>`);

/** An `input` would drop line breaks. */
export const textField = (label: string, name: string, value: string, placeholder = ''): Html =>
  html`<label class="field">${label}${value.includes('\n') ? html`<textarea name="${name}">\n${value}</textarea>` : html`<input name="${name}" value="${value}" placeholder="${placeholder}">`}</label>`;

export const checkbox = (label: string, name: string, fields: Query): Html =>
  html`<label><input type="checkbox" name="${name}" ${fields[name] && 'checked'}> ${label}</label>`;
