import { button, element } from '../../views/dom.ts';
import { bytesOfHex, bytesOfText, hexOf, textOf } from '../bytes.ts';
import { ask, DataError, database } from '../data-server.ts';
import { CHANGED, type Failure, type Field, type Form } from '../edit-forms.ts';
import { brokenJson } from '../formats.ts';
import type { Bytes } from '../messages.ts';
import { bytesLine } from './parts.ts';

/** Opens a form, and tells the page once its edit was applied. */
export type OpenForm = (form: Form, onSaved?: (values: readonly Bytes[]) => void) => void;

/**
 * The buttons at the end of a row, each with its form. There are none if the visitor can't edit.
 * @param forms a function makes its form at the time of the click
 */
export function rowActions(
  open: OpenForm | null,
  ...forms: readonly (Form | (() => Form))[]
): HTMLElement | '' {
  if (open === null) return '';
  const buttons = forms.map((form) => {
    const make = typeof form === 'function' ? form : () => form;
    const { verb } = make();
    const text = verb === 'Save' ? 'Edit' : verb;
    return button(text === 'Delete' ? 'link danger' : 'link', text, () => open(make()));
  });
  return element('div', 'row-actions', ...buttons);
}

/** A value, an element and a member are the same input to the forms of different types. */
const roleOf = ({ label }: Field): string => (/^(Element|Member)$/.test(label) ? 'Value' : label);

/** An input for any bytes, as text or as hex. */
class FieldInput {
  readonly element: HTMLElement;
  readonly field: Field;
  private readonly input: HTMLInputElement | HTMLTextAreaElement;
  private readonly toggle = button('link', '', () => this.switchFormat());
  private isHex = false;
  /** Whether the value's lines end with CR LF. A browser turns those into LF, so they must be
   *  restored. */
  private hasCrLf = false;

  constructor(field: Field, draft: Bytes = field.value) {
    this.field = field;
    this.input = element(field.kind === 'value' ? 'textarea' : 'input');
    this.input.spellcheck = false;
    this.input.autocapitalize = 'off';
    this.input.setAttribute('aria-label', field.label);
    this.toggle.hidden = field.kind === 'number';
    const hint = field.hint === undefined ? '' : element('p', 'hint', field.hint);
    const label = element('span', 'label', field.label);
    this.element = element('div', 'field', label, this.input, this.toggle, hint);
    this.fill(draft, false);
  }

  /** The bytes that the visitor has entered. @throws Error if the hex is invalid */
  get bytes(): Bytes {
    const { value } = this.input;
    if (this.field.kind === 'number') return bytesOfText(value.trim());
    const bytes = this.isHex
      ? bytesOfHex(value)
      : bytesOfText(this.hasCrLf ? value.replaceAll('\n', '\r\n') : value);
    if (bytes === null) throw new Error(`${this.field.label}: hex needs two digits for each byte.`);
    return bytes;
  }

  /** What the visitor has entered, even if it is invalid hex; null if the field is unchanged. */
  get draft(): Bytes | null {
    const { value } = this.input;
    const bytes = this.isHex ? (bytesOfHex(value) ?? bytesOfText(value)) : this.bytes;
    return bytes === this.field.value ? null : bytes;
  }

  /** A warning about input that can be stored, but is probably a mistake; null if there is none. */
  get warning(): string | null {
    const { kind, label, value } = this.field;
    if (kind !== 'value' || this.isHex) return null;
    const error = brokenJson(textOf(value) ?? '', this.input.value);
    return error === null ? null : `${label} isn’t valid JSON: ${error}`;
  }

  private switchFormat(): void {
    const bytes = this.isHex ? bytesOfHex(this.input.value) : this.bytes;
    if (bytes !== null) this.fill(bytes, !this.isHex);
    this.input.focus();
  }

  /** Fills the input. Bytes that editing as text would alter are shown as hex. */
  private fill(bytes: Bytes, wantsHex: boolean): void {
    this.hasCrLf = bytes.includes('\r\n');
    this.isHex = false;
    this.input.value = wantsHex ? '' : (textOf(bytes) ?? '');
    this.isHex = wantsHex || this.bytes !== bytes;
    if (this.isHex) this.input.value = hexOf(bytes);
    this.toggle.textContent = this.isHex ? 'Hex: edit as text' : 'Edit as hex';
  }
}

/** A modal dialog with a form. Live updates of the page don't touch what the visitor types. */
export class Editor {
  private readonly dialog = element('dialog');
  private readonly onSaved: (values: readonly Bytes[]) => void;
  private readonly fields = element('div', 'fields');
  private readonly problem = element('div', 'problem');
  private readonly submit = element('button');
  private readonly cancel = button('', 'Cancel', () => this.dialog.close());
  private readonly more = button('link', 'Another field', () => this.add(this.form.repeated!));
  private form: Form;
  private inputs: FieldInput[] = [];
  /** The input of the fields that another form has replaced, by `draftName`. */
  private readonly drafts = new Map<string, Bytes>();
  /** Whether the visitor has seen the warnings about the present input. */
  private isWarned = false;

  /** @param choice a control shown above the fields, which may switch to another form by calling `use` */
  constructor(form: Form, onSaved: (values: readonly Bytes[]) => void, choice: Node | '' = '') {
    this.form = form;
    this.onSaved = onSaved;
    const subject = form.subject === '' ? '' : element('p', 'subject', bytesLine(form.subject));
    const buttons = element(
      'div',
      'toolbar',
      this.more,
      element('span', 'gap'),
      this.cancel,
      this.submit,
    );
    const title = element('h2', '', form.title);
    const place = element('p', 'place', `In database ${database}`);
    const body = element(
      'form',
      '',
      title,
      subject,
      place,
      choice,
      this.fields,
      this.problem,
      buttons,
    );
    body.addEventListener('submit', (event) => {
      event.preventDefault();
      if (!this.submit.hidden && !this.warn()) void this.save();
    });
    body.addEventListener('input', () => {
      if (!this.isWarned) return;
      this.isWarned = false;
      this.problem.replaceChildren();
      this.submit.textContent = this.form.verb;
    });
    this.problem.setAttribute('role', 'alert');
    this.dialog.setAttribute('aria-label', form.title);
    this.dialog.append(body);
    this.dialog.addEventListener('close', () => this.dialog.remove());
    this.use(form, 0);
    document.body.append(this.dialog);
    this.dialog.showModal();
    this.fields.querySelector<HTMLElement>('input, textarea')?.focus();
  }

  /** Changes to another form, which gets the input so far.
   *  @param kept how many of the first fields stay as they are */
  use(form: Form, kept: number): void {
    this.form = form;
    while (this.inputs.length > kept) {
      const { draft, element: replaced, field } = this.inputs.pop()!;
      if (draft === null) this.drafts.delete(this.draftName(field));
      else this.drafts.set(this.draftName(field), draft);
      replaced.remove();
    }
    this.add(form.fields.slice(kept));
    while (form.repeated?.some((field) => this.drafts.has(this.draftName(field))))
      this.add(form.repeated);
    this.more.hidden = (form.repeated ?? []).length === 0;
    this.submit.textContent = form.verb;
    this.submit.className = form.verb === 'Delete' ? 'primary danger' : 'primary';
  }

  private add(fields: readonly Field[]): void {
    for (const field of fields) {
      const input = new FieldInput(field, this.drafts.get(this.draftName(field)));
      this.inputs.push(input);
      this.fields.append(input.element);
    }
  }

  /** Names the next field by its role, and by how many before it have the same. */
  private draftName(field: Field): string {
    const before = this.inputs.filter((input) => roleOf(input.field) === roleOf(field));
    return `${roleOf(field)} ${before.length}`;
  }

  /** Shows the warnings about the input, once. @returns whether it has shown any */
  private warn(): boolean {
    const warnings = this.inputs.flatMap(({ warning }) => warning ?? []);
    if (this.isWarned || warnings.length === 0) return false;
    this.isWarned = true;
    this.problem.replaceChildren(...warnings.map((text) => element('p', '', text)));
    this.submit.textContent = `${this.form.verb} anyway`;
    return true;
  }

  private async save(): Promise<void> {
    this.submit.disabled = true;
    this.problem.replaceChildren();
    try {
      const values = this.inputs.map(({ bytes }) => bytes);
      const edit = this.form.edit(values);
      const conflict = await ('action' in edit ? ask('job', edit) : ask('edit', edit));
      if (conflict === null) {
        this.dialog.close();
        this.onSaved(values);
      } else this.showFailure(this.form.explain?.(conflict, values) ?? CHANGED);
    } catch (error) {
      const isUnknown = error instanceof DataError && error.status === 0;
      this.problem.append(
        (error as Error).message,
        isUnknown ? ' The change may have been saved.' : '',
      );
    }
    this.submit.disabled = false;
  }

  private showFailure({ found, next, text }: Failure): void {
    this.problem.append(text);
    if (found !== undefined) this.problem.append(element('p', '', 'It is now: ', bytesLine(found)));
    if (next === null) {
      this.submit.hidden = true;
      this.cancel.textContent = 'Close';
      this.cancel.focus();
    } else if (next !== 'same') this.use(next, this.inputs.length);
  }
}
