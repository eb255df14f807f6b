// Keys: a browser of Redis's keys, the map of its slots, and a browser of znodes.
import {clients} from "./clients";
import {decoded, h, put, say} from "console/src/dom";
import {KeyBrowser} from "./keys_browser";
import {askKeys} from "./keys_calls";
import {Group, SlotMap} from "./keys_slots";
import {Poll} from "console/src/live";
import {ZnodeBrowser} from "./znodes";

const everyMs = 2000;

interface Overview {
  databases: {number: number; keys: number}[];
  groups: Group[];
}

export class KeysPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly browser: KeyBrowser;
  private readonly slots = new SlotMap();
  private readonly znodes = new ZnodeBrowser();
  private readonly views: {name: string; link: HTMLElement; element: HTMLElement}[];
  private readonly poll = new Poll(everyMs, () => this.znodes.element.hidden ? this.askOverview() : this.znodes.ask());

  constructor(complain: (text: string | undefined) => void) {
    this.browser = new KeyBrowser(complain);
    this.views = [
      {name: "", link: h("a", {href: "#keys"}, "Redis's keys"), element: this.browser.element},
      {name: "slots", link: h("a", {href: "#keys/slots"}, "Slots and replicas"), element: this.slots.element},
      {name: "znodes", link: h("a", {href: "#keys/znodes"}, "Znodes"), element: this.znodes.element}];
    this.element = h("div", {class: "service keys-page"},
      h("nav", {class: "kinds", "aria-label": "Views of keys"}, ...this.views.map(({link}) => link)), this.note,
      ...this.views.map(({element}) => element));
  }

  show(shown: boolean, place: string): void {
    this.poll.show(false);
    if (!shown) return;
    const [first, ...path] = place.split("/");
    const chosen = this.views.find(({name}) => name === first) ?? this.views[0];
    for (const view of this.views) {
      view.element.hidden = view !== chosen;
      put(view.link, "aria-current", view === chosen ? "page" : "false");
    }
    this.znodes.goTo("/" + path.filter(Boolean).map(decoded).join("/"));
    say(this.note, "");
    this.poll.show(true);
  }

  private async askOverview(): Promise<void> {
    const overview = await askKeys<Overview>("overview", {}).catch((error: Error) => say(this.note, error.message));
    if (!overview) return;
    const {databases, groups} = overview;
    const down = groups.filter(({error}) => error);
    say(this.note, down.length > 0 ? `Group ${down.map(({group}) => group).join(", ")}: ${down[0].error}.` : "");
    this.slots.set(groups);
    const sharded = groups.reduce((sum, {first_slot, keys}) => sum + (first_slot === undefined ? 0 : keys ?? 0), 0);
    this.browser.setCounts(new Map(databases.map(({number, keys}) => [String(number), keys])).set("cluster", sharded));
  }
}
