// The page of stories: their list, and the player of one with its lines.
import {decoded, h, put, say} from "./dom";
import {ask, get} from "./live";
import {Film, type Story} from "./stories_film";

interface Knob { name: string; help: string; choices?: string[]; least?: number; most?: number }
interface Entry { name: string; idea: string; knobs: Knob[] }

const sliderStep = 0.1;
const busyRetryMs = 1000;
const minuteUs = 60e6;
/** A story of this length or more, such as one of mined blocks, shows hours and minutes. */
const longStoryUs = 10 * minuteUs;

function timeText(timeUs: number, lengthUs: number): string {
  if (lengthUs < longStoryUs) return `${(timeUs / 1e6).toFixed(3)} s`;
  const minutes = Math.floor(timeUs / minuteUs);
  return minutes < 60 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

function partsOf(place: string): [name: string, seed: string, knobs: string] {
  const [name, seed = "1", knobs = ""] = place.split("/").map(decoded);
  return [name, seed, knobs];
}

function knobField(knob: Knob, value: string | undefined, turn: (value: string) => void): HTMLElement {
  const field = knob.choices ? h("select", {}, ...knob.choices.map((choice) => h("option", {}, choice)))
    : h("input", {type: "number", min: knob.least, max: knob.most, placeholder: "by seed"});
  if (value !== undefined) field.value = value;
  field.addEventListener("change", () => turn(field.value));
  return h("label", {}, `${knob.name} `, field, h("span", {class: "hint"}, ` ${knob.help}`));
}

export class StoriesPage {
  private readonly list = h("ul", {class: "story-list"});
  private readonly title = h("h2", {}, "Story");
  private readonly note = h("p", {class: "hint", role: "status"});
  private readonly picture = h("div", {class: "story-picture"});
  private readonly lines = h("ol", {class: "story-lines", "aria-live": "polite", "aria-label": "What has happened"});
  private readonly button = h("button", {type: "button", class: "primary", onclick: () => this.play(!this.playing)}, "Play");
  private readonly slider: HTMLInputElement = h("input", {type: "range", min: 0, step: sliderStep, "aria-label": "Position in the story",
    oninput: () => this.seek(Number(this.slider.value))});
  private readonly again = h("a", {}, "Another seed");
  private readonly steps = [false, true].map((forward) =>
    h("button", {type: "button", onclick: () => this.seek(this.film!.step(this.position, forward))}, forward ? "Next" : "Back"));
  private readonly knobs = h("div", {class: "story-knobs"});
  private readonly player = h("div", {class: "story-player", hidden: true},
    h("div", {}, this.picture, h("div", {class: "story-controls"}, this.button, this.slider, ...this.steps, this.again)), this.lines);
  readonly element = h("div", {class: "stories"},
    h("section", {class: "panel"}, this.title, this.knobs, this.note, this.player),
    h("section", {class: "panel"}, h("h2", {}, "Stories"), this.list));

  private readonly calm = matchMedia("(prefers-reduced-motion: reduce)");
  private entries: Entry[] = [];
  private place: string | undefined;
  private film: Film | undefined;
  private ending = "";
  private lengthUs = 0;
  private position = 0;
  private playing = false;
  private frame = 0;

  /** `place` is a story's name, and perhaps `/` and a seed, and `/` and knobs such as `read=ALL`. */
  show(shown: boolean, place: string): void {
    if (!shown) return this.play(false);
    if (this.list.childElementCount === 0) void this.loadList();
    if (place === this.place) return;
    this.place = place;
    void this.load(place);
  }

  private async loadList(): Promise<void> {
    this.entries = (await get("/stories") ?? []) as Entry[];
    this.list.replaceChildren(...this.entries.map(({name, idea}) =>
      h("li", {}, h("a", {href: `#stories/${name}`}, name), h("span", {}, idea))));
    this.showKnobs();
  }

  private showKnobs(): void {
    const [name, seed, set] = partsOf(this.place ?? "");
    const values = new Map(set.split(",").filter((each) => each).map((each) => each.split("=") as [string, string]));
    const turn = (knob: string, value: string) => {
      values.set(knob, value);
      location.hash = `#stories/${name}/${seed}/${[...values].filter(([, each]) => each).map((each) => each.join("=")).join(",")}`;
    };
    const knobs = this.entries.find((entry) => entry.name === name)?.knobs ?? [];
    this.knobs.replaceChildren(...knobs.map((knob) => knobField(knob, values.get(knob.name), (value) => turn(knob.name, value))));
  }

  private async load(place: string): Promise<void> {
    const [name, seed, set] = partsOf(place);
    this.showKnobs();
    this.play(false);
    this.player.hidden = true;
    say(this.title, name ? `${name}, seed ${seed}` : "Story");
    say(this.note, name ? "Simulating…" : "Choose a story. Each runs real nodes in the simulator, apart from this cluster.");
    if (!name) return;
    const story: Story & {error?: string} = await ask(`/stories/${encodeURIComponent(name)}?${new URLSearchParams({seed, set})}`, {});
    if (place !== this.place) return;
    if (story.error?.startsWith("another story")) {
      window.setTimeout(() => place === this.place && void this.load(place), busyRetryMs);
      return;
    }
    if (story.error) return say(this.note, story.error);
    this.ending = story.failure ? `The story has not come about: ${story.failure}` : `Outcome: ${story.outcome}`;
    this.film = new Film(story);
    this.lengthUs = Math.max(0, ...story.lines.map((line) => line.time_us));
    this.picture.replaceChildren(this.film.element);
    this.lines.replaceChildren();
    this.slider.max = String(Math.ceil(this.film.length));
    this.again.href = `#stories/${name}/${Number(seed) + 1}/${set}`;
    this.player.hidden = false;
    this.seek(0);
    this.button.focus();
  }

  private seek(position: number): void {
    this.play(false);
    this.draw(position);
  }

  private play(playing: boolean): void {
    cancelAnimationFrame(this.frame);
    this.playing = playing;
    say(this.button, playing ? "Pause" : "Play");
    if (!playing) return;
    const end = Number(this.slider.max);
    const from = this.position >= end ? 0 : this.position;
    const began = performance.now();
    const advance = () => {
      this.draw(Math.min(end, from + (performance.now() - began) / 1000));
      if (this.position >= end) this.play(false);
      else this.frame = requestAnimationFrame(advance);
    };
    advance();
  }

  private draw(position: number): void {
    const film = this.film!;
    this.position = position;
    this.slider.value = String(position);
    film.draw(position, this.calm.matches);
    const told = film.linesAt(position);
    say(this.note, told.length === film.lineCount ? this.ending : "How will it end?");
    // Lines that stay are not touched, so that a screen reader says each once.
    while (this.lines.childElementCount > told.length) this.lines.lastElementChild!.remove();
    for (const line of told.slice(this.lines.childElementCount))
      this.lines.append(h("li", {}, h("span", {class: "hint"}, timeText(line.time_us, this.lengthUs)), h("span", {}, line.text)));
    put(this.slider, "aria-valuetext", `line ${told.length} of ${film.lineCount}`);
  }
}
