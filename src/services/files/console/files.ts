// The files: directories in pages, where copies lie, and simple file operations.
import {clients} from "./clients";
import {asked, confirmed, facts, form, h, panel, put, replace, rows, say, table, time} from "console/src/dom";
import {ask, Poll, post} from "console/src/live";
import {bytes, count} from "console/src/model";

const everyMs = 3000, previewBytes = 1024, uploadMax = 1 << 20, downloadMax = 256 << 20;

interface Entry {
  name: string;
  directory: boolean;
  /** Entries of a directory, bytes of a file. */
  size: number;
  owner: string;
  group: string;
  mode: number;
  modified_ms: number;
  nodes?: string[];
  copies?: number;
  wanted?: number;
}
interface Bucket {
  name: string;
  directory: string;
  owner: string;
}
interface Report {
  entry: Entry;
  entries?: Entry[];
  more?: boolean;
  error?: string;
}

function size(entry: Entry): string {
  if (entry.directory) return count(entry.size, "entry", "entries");
  return entry.size < 10240 ? count(entry.size, "byte") : bytes(entry.size);
}
function copies(entry: Entry): string | HTMLElement {
  const nodes = (entry.nodes ?? []).join(" ");
  if (entry.copies === undefined || entry.copies >= entry.wanted!) return nodes;
  return h("span", {class: "wrong"}, `${entry.copies} of ${entry.wanted} copies: ${nodes}`);
}
function rights(entry: Entry): string {
  return [...entry.mode.toString(8).padStart(3, "0").slice(-3)].map((digit) =>
    [..."rwx"].map((letter, i) => Number(digit) & (4 >> i) ? letter : "-").join("")).join("");
}
function address(path: string): string {
  return `#files${path.split("/").map(encodeURIComponent).join("/")}`;
}

export class FilesPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly crumbs = h("nav", {class: "path", "aria-label": "Path"});
  private readonly note = h("p", {class: "note", role: "status"});
  private readonly entries = h("tbody");
  private readonly next = h("button", {type: "button", class: "more", onclick: () => this.turn(this.last)}, "Next page");
  private readonly first = h("button", {type: "button", class: "more", onclick: () => this.turn("")}, "First page");
  private readonly directory = h("input", {id: "directory", required: true, maxlength: 255, autocomplete: "off", spellcheck: "false"});
  private readonly upload = h("input", {id: "upload", type: "file", multiple: true, onchange: () => void this.send()});
  private readonly list: HTMLElement;
  private readonly file = h("div");
  private readonly text = h("pre", {tabindex: 0, "aria-label": "How it begins"});
  private readonly save = h("button", {type: "button", class: "primary", onclick: () => void this.download()}, "Download");
  private readonly share = h("button", {type: "button", onclick: () => void this.presign()}, "Address for an hour");
  private readonly shared = h("p", {class: "note"});
  private readonly content = h("div", {}, h("p", {class: "create"}, this.save, this.share), this.shared, this.text);
  private readonly bucketName = h("input", {id: "bucket", required: true, maxlength: 63, autocomplete: "off", spellcheck: "false"});
  private readonly bucketRows = h("tbody");
  private readonly bucketNote = h("p", {class: "note"});
  private readonly bucketPanel: HTMLElement;
  private buckets: Bucket[] = [];
  private readonly poll = new Poll(everyMs, () => this.ask());
  private path = "";
  private after = "";
  private last = "";
  private opened?: Entry;

  constructor(private readonly complain: (text: string | undefined) => void) {
    const fields = form(() => this.create(), h("label", {for: "directory"}, "New directory"), this.directory,
      h("button", {class: "primary"}, "Create"), h("label", {for: "upload"}, "Upload"), this.upload);
    this.list = h("div", {}, fields, table("entries stacked", ["name", "size", "copies on", "owner", "changed", ""], this.entries),
                  this.first, " ", this.next);
    const bucketForm = form(() => this.createBucket(), h("label", {for: "bucket"}, "New bucket"), this.bucketName,
      h("button", {}, "Create bucket"));
    this.bucketPanel = h("section", {class: "panel", "aria-label": "Buckets"}, h("h2", {}, "Buckets of S3"), bucketForm,
      table("buckets stacked", ["bucket", "directory", "owner"], this.bucketRows), this.bucketNote);
    this.element = h("div", {class: "service files"},
      panel("Files", this.crumbs, this.note, this.list, this.file, this.content), this.bucketPanel);
  }

  show(shown: boolean, place: string): void {
    if (shown) this.go(place);
    this.poll.show(shown);
  }

  private go(place: string): void {
    let path = place;
    try {
      path = decodeURIComponent(place);
    } catch { /* typed by hand */ }
    path = `/${path.replace(/\/+$/, "")}`;
    if (path === this.path) return;
    this.path = path;
    const names = path.split("/").filter(Boolean);
    this.crumbs.replaceChildren(h("a", {href: "#files"}, "/"), ...names.flatMap((name, i) => [i > 0 ? " / " : " ",
      h("a", {href: address(`/${names.slice(0, i + 1).join("/")}`), "aria-current": i === names.length - 1 && "page"}, name)]));
    this.list.hidden = this.file.hidden = this.content.hidden = true;
    this.bucketPanel.hidden = path !== "/";
    say(this.shared, "");
    this.opened = undefined;
    this.turn("");
  }

  private turn(after: string): void {
    this.after = after;
    this.poll.now();
  }

  private within(name: string): string {
    return `${this.path === "/" ? "" : this.path}/${name}`;
  }

  private async ask(): Promise<void> {
    const path = this.path, after = this.after;
    const report = await ask("/files/list", {path, after}) as Report;
    if (path !== this.path || after !== this.after) return;
    put(this.note, "class", "note bad");
    say(this.note, report.error ?? "");
    this.list.hidden = !report.entries;
    this.file.hidden = this.content.hidden = !!report.error || !!report.entries;
    if (report.entries) this.showList(report.entries, report.more!);
    else if (!report.error) await this.showFile(report.entry);
    if (path === "/" || !report.entries) await this.askBuckets();
    this.share.hidden = this.objectName() === undefined;
  }

  private async askBuckets(): Promise<void> {
    const report = await post("/files/buckets", {}).catch(() => ({})) as {buckets?: Bucket[]; more?: boolean};
    if (!report.buckets) return;
    this.buckets = report.buckets;
    rows(this.bucketRows, this.buckets, "There is no bucket.", (bucket) => [
      h("a", {href: address(bucket.directory)}, `s3://${bucket.name}`), bucket.directory, bucket.owner]);
    say(this.bucketNote, report.more ? "There are more in /buckets." : "");
  }

  /** BUCKET/KEY, if the path lies in a bucket. */
  private objectName(): string | undefined {
    const bucket = this.buckets.find(({directory}) => this.path.startsWith(`${directory}/`));
    return bucket && bucket.name + this.path.slice(bucket.directory.length);
  }

  private async createBucket(): Promise<void> {
    if (await this.change("/files/bucket", {name: this.bucketName.value, owner: "console"})) this.bucketName.value = "";
  }

  private async presign(): Promise<void> {
    const answer = await ask("/files/presign", {path: this.objectName()}) as {url?: string; error?: string};
    this.complain(answer.error);
    if (answer.url) this.shared.replaceChildren(h("a", {href: answer.url, rel: "noreferrer"}, answer.url));
  }

  private showList(entries: Entry[], more: boolean): void {
    rows(this.entries, entries, this.after ? "There is nothing more." : "This directory is empty.", (entry) => [
      h("a", {href: address(this.within(entry.name)), title: entry.name}, entry.directory ? `${entry.name}/` : entry.name),
      size(entry), copies(entry), entry.owner, time(entry.modified_ms),
      h("span", {}, h("button", {type: "button", "aria-label": `Rename ${entry.name}`, onclick: () => void this.rename(entry)}, "Rename"),
        h("button", {type: "button", "aria-label": `Delete ${entry.name}`, onclick: () => void this.remove(entry)}, "Delete"))]);
    this.last = entries[entries.length - 1]?.name ?? "";
    this.next.hidden = !more;
    this.first.hidden = !this.after;
  }

  private async showFile(entry: Entry): Promise<void> {
    const known = facts(["size", size(entry)], ["copies on", copies(entry)], ["owner", `${entry.owner}, group ${entry.group}`],
                        ["rights", rights(entry)], ["changed", time(entry.modified_ms)]);
    replace(this.file, known);
    if (this.opened?.modified_ms === entry.modified_ms && this.opened.size === entry.size) return;
    this.opened = entry;
    const path = this.path;
    const [begin] = await this.read(path, 0, previewBytes);
    if (path !== this.path) return;
    say(this.text, begin === undefined ? "It cannot be read now." : this.preview(begin, entry.size));
  }

  private preview(begin: ArrayBuffer, size: number): string {
    if (size === 0) return "It is empty.";
    try {
      // The last character may be cut.
      const text = new TextDecoder("utf-8", {fatal: true}).decode(begin, {stream: true});
      if (!text.includes("\0")) return size > previewBytes ? `${text}…` : text;
    } catch { /* as below */ }
    return "It is no text.";
  }

  /** A part of the content, and which version of the file it is of. */
  private async read(path: string, offset: number, size?: number): Promise<[ArrayBuffer?, string?]> {
    try {
      const response = await fetch("/files/read", {method: "POST", headers: {"Content-Type": "application/json"},
                                                   body: JSON.stringify({path, offset, size})});
      return response.ok ? [await response.arrayBuffer(), response.headers.get("ETag") ?? ""] : [];
    } catch {
      return [];
    }
  }

  private async download(): Promise<void> {
    const path = this.path, entry = this.opened!;
    if (entry.size > downloadMax)
      return this.complain(`The page saves files of up to ${bytes(downloadMax)}. Type: hdfs dfs -get ${path}`);
    const parts: ArrayBuffer[] = [];
    let version: string | undefined;
    this.save.disabled = true;
    for (let done = 0; done < entry.size;) {
      say(this.save, `Download: ${Math.floor((done / entry.size) * 100)} %`);
      const [part, of] = await this.read(path, done);
      if (!part || part.byteLength === 0 || of !== (version ??= of)) break;
      parts.push(part);
      done += part.byteLength;
    }
    this.save.disabled = false;
    say(this.save, "Download");
    const content = new Blob(parts);
    if (content.size < entry.size) return this.complain(`${path} changed, or cannot be read now. Try again.`);
    const place = URL.createObjectURL(content);
    h("a", {href: place, download: path.slice(path.lastIndexOf("/") + 1)}).click();
    setTimeout(() => URL.revokeObjectURL(place), 60000);
  }

  private async create(): Promise<void> {
    if (await this.change("/files/directory", {path: this.within(this.directory.value)})) this.directory.value = "";
  }

  private async send(): Promise<void> {
    // The field is emptied at once, since the next files may be chosen while these are on their way.
    const files = [...this.upload.files ?? []];
    this.upload.value = "";
    this.complain(undefined);
    for (const file of files) {
      const path = this.within(file.name);
      if (file.size > uploadMax) {
        this.complain(`${file.name} has more than 1 MiB. Type: hdfs dfs -put ${file.name} ${this.path}`);
        continue;
      }
      let answer = await this.write(path, file, false);
      if (answer.code === "already_exists") {
        if (!await confirmed(`Replace ${file.name}?`, "Its content is gone for good.", "Replace")) continue;
        answer = await this.write(path, file, true);
      }
      if (answer.error) this.complain(answer.error);
    }
    this.poll.now();
  }

  private async write(path: string, file: File, replace: boolean): Promise<{error?: string; code?: string}> {
    try {
      const response = await fetch(`/files/write?path=${encodeURIComponent(path)}&replace=${replace}`, {
        method: "POST", headers: {"Content-Type": "application/octet-stream"}, body: file});
      return await response.json();
    } catch {
      return {error: `Nobody says whether ${file.name} was taken.`};
    }
  }

  private async rename(entry: Entry): Promise<void> {
    const name = await asked(`Rename ${entry.name}`, "New name, or a path from / on", entry.name, "Rename");
    if (name) await this.change("/files/rename", {path: this.within(entry.name), to: name.startsWith("/") ? name : this.within(name)});
  }

  private async remove(entry: Entry): Promise<void> {
    const what = entry.directory ? `Its ${size(entry)} and everything below are` : "It is";
    if (await confirmed(`Delete ${entry.name}?`, `${what} gone for good.`, "Delete"))
      await this.change("/files/delete", {path: this.within(entry.name)});
  }

  private async change(path: string, body: object): Promise<boolean> {
    const answer = await ask(path, body);
    this.complain(answer.error);
    this.poll.now();
    return !answer.error;
  }
}
