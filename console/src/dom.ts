// Making elements. Text is always text: nothing here parses HTML.

export type Child = Node | string | null | undefined | false;
type Attributes = Record<string, string | number | boolean | ((event: any) => void) | undefined>;

/** Writes control characters and changes of direction as escapes, as the command line does. Tabs and line ends stay. */
function printable(text: string): string {
  return text.replace(/[\0-\x08\v\f\x0e-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g, (character) => {
    const code = character.charCodeAt(0);
    return code < 0x80 ? `\\x${code.toString(16).padStart(2, "0")}` : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}

function fill(element: Element, attributes: Attributes, children: Child[]): void {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined || value === false) continue;
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else element.setAttribute(name, value === true ? "" : String(value));
  }
  for (const child of children) if (child) element.append(typeof child === "string" ? printable(child) : child);
}

export function h<K extends keyof HTMLElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: Child[]):
    HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  fill(element, attributes, children);
  return element;
}

export function svg<K extends keyof SVGElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: Child[]):
    SVGElementTagNameMap[K] {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  fill(element, attributes, children);
  return element;
}

/** Changes the text only where it differs, so that nothing is read out twice. */
export function say(element: Element, text: string): void {
  const safe = printable(text);
  if (element.textContent !== safe) element.textContent = safe;
}

export function put(element: Element, name: string, value: string): void {
  if (element.getAttribute(name) !== value) element.setAttribute(name, value);
}

/** Changes the content only where it differs, so that a selection stays. */
export function replace(place: Element, content: HTMLElement): void {
  if (!place.firstElementChild?.isEqualNode(content)) place.replaceChildren(content);
}

/** A part of the URL. One that was typed by hand may have a bare percent sign. */
export function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function answered(question: string, no: string, yes: string, content: HTMLElement): Promise<boolean> {
  return new Promise((resolve) => {
    const dialog: HTMLDialogElement = h("dialog", {"aria-labelledby": "question"},
      h("form", {method: "dialog"}, h("h2", {id: "question"}, question), content,
        h("div", {class: "actions"}, h("button", {type: "button", onclick: () => dialog.close()}, no),
          h("button", {value: "yes", class: "primary"}, yes))));
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(dialog.returnValue === "yes");
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** Asks before something that moves data; false where it is left without an answer, too. */
export function confirmed(question: string, detail: string, yes: string): Promise<boolean> {
  return answered(question, "No", yes, h("p", {}, detail));
}

/** Asks for a text; nothing where it stays as it was. */
export async function asked(question: string, label: string, before: string, yes: string): Promise<string | undefined> {
  const input = h("input", {id: "answer", value: before, required: true, autocomplete: "off", spellcheck: "false"});
  const sure = await answered(question, "Cancel", yes, h("p", {}, h("label", {for: "answer"}, label), input));
  return sure && input.value !== before ? input.value : undefined;
}

/** The console's one format of time, which is also that of the command line: ISO 8601 in UTC. */
export function time(ms: number): HTMLElement {
  const at = new Date(ms);
  return h("time", {}, isNaN(at.getTime()) ? String(ms) : at.toISOString());
}

export function panel(label: string, ...children: Child[]): HTMLElement {
  return h("section", {class: "panel", "aria-label": label}, h("h2", {}, label), ...children);
}

/** A row of fields. The page stays when it is submitted. */
export function form(submit: () => unknown, ...children: Child[]): HTMLElement {
  const onsubmit = (event: Event) => {
    event.preventDefault();
    submit();
  };
  return h("form", {class: "create", onsubmit}, ...children);
}

/** With the class "stacked", a phone shows each row that rows() makes as a block, whose cells carry their labels. */
export function table(name: string, columns: string[], body: HTMLElement): HTMLElement {
  return h("div", {class: "scroll"}, h("table", {class: name},
    h("thead", {}, h("tr", {}, ...columns.map((column) => h("th", {scope: "col"}, column)))), body));
}

/** Unlike replaceChildren(), leaves alone those that are in place: one that is taken out loses the focus and a begun click. */
function arrange(parent: HTMLElement, children: Element[]): void {
  const kept = new Set(children);
  for (const child of [...parent.children]) if (!kept.has(child)) child.remove();
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next) next = child.nextElementSibling;
    else parent.insertBefore(child, next);
  }
}

const shown = new WeakMap<Element, object>();

/** Rows stay in their places, so that a button is still there when it is pressed; it sees the latest state of its item. */
export function rows<Item extends {name: string}>(body: HTMLElement, items: Item[], none: string,
                                                  cells: (item: Item) => (string | HTMLElement)[]): void {
  const there = new Map([...body.children].map((row) => [row.getAttribute("data-name"), row]));
  const labels = body.parentElement?.querySelectorAll("th") ?? [];
  const wanted = items.map((latest) => {
    const row = there.get(latest.name) ?? h("tr", {"data-name": latest.name});
    const item = Object.assign(shown.get(row) ?? {}, latest);
    shown.set(row, item);
    cells(item).forEach((cell, i) => {
      const place = row.children[i] ?? row.appendChild(h("td", {"data-label": labels[i]?.textContent ?? ""}));
      if (typeof cell === "string") say(place, cell);
      else replace(place, cell);
    });
    return row;
  });
  arrange(body, items.length > 0 ? wanted : [h("tr", {}, h("td", {class: "hint", colspan: 7}, none))]);
  put(body, "data-count", String(items.length));
}

/** A list of names and values. Empty values are left out. */
export function facts(...known: [string, Child][]): HTMLElement {
  return h("dl", {class: "facts"}, ...known.filter(([, value]) => value)
    .flatMap(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]));
}

/** Brings a select to these options and keeps what was chosen where it is still there. */
export function options(select: HTMLSelectElement, names: string[]): void {
  if (names.join("\n") === [...select.options].map((option) => option.value).join("\n")) return;
  const before = select.value;
  select.replaceChildren(...names.map((name) => h("option", {value: name}, name || "none")));
  if (names.includes(before)) select.value = before;
}
