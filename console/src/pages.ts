// The first page, and those of the services and of the stories, in the order of their tabs.
import {ApplicationsPage} from "src/services/applications/console/applications";
import {ChainsPage} from "src/services/ledgers/console/chains";
import type {Client} from "./clients";
import {ContentPage} from "src/services/content/console/content";
import {DatabasesPage} from "src/services/databases/console/databases";
import {FilesPage} from "src/services/files/console/files";
import {JobsPage} from "src/services/jobs/console/jobs";
import {KeysPage} from "src/services/keys/console/keys";
import {LogPage} from "src/services/log/console/log";
import type {Keyspace, View} from "./model";
import {QueuesPage} from "src/services/queues/console/queues";
import {StartPage} from "./start";
import {StoriesPage} from "./stories";
import {StreamsPage} from "src/services/streams/console/streams";
import {SwarmsPage} from "src/services/swarms/console/swarms";
import {Tables} from "src/services/tables/console/tables";

export interface Page {
  readonly element: HTMLElement;
  /** What the first page says of the service. */
  readonly clients?: Client[];
  /** Called at the start and whenever the URL changes. `place` is the rest of the URL after `#name/`. */
  show?(shown: boolean, place: string): void;
  /** Called when the node pushes the schema. */
  setSchema?(keyspaces: Keyspace[]): void;
  /** Called when the node pushes its view of the cluster. */
  setView?(view: View): void;
}

export interface PageEntry {
  /** The page's URL is `#name`. */
  name: string;
  label: string;
  page: Page;
  /** The CSS class of the page's `main` element. */
  mainClass?: string;
}

/** Their names, with commas between them. The bundler defines it. */
declare const builtServices: string;

/** Each service has the name and the place that it has in the manual. `complain` shows an error in the console's banner. */
export function makePages(complain: (text: string | undefined) => void): PageEntry[] {
  const services = new Map<string, PageEntry>();
  const ifBuilt = (service: string, make: () => Page, more: Partial<PageEntry> = {}): PageEntry[] => {
    if (!builtServices.split(",").includes(service)) return [];
    const entry = {name: service, label: service[0]!.toUpperCase() + service.slice(1), page: make(), ...more};
    services.set(service, entry);
    return [entry];
  };
  return [
    {name: "start", label: "Start", page: new StartPage(services)},
    ...ifBuilt("databases", () => new DatabasesPage(complain)),
    ...ifBuilt("keys", () => new KeysPage(complain)),
    ...ifBuilt("log", () => new LogPage(complain)),
    ...ifBuilt("files", () => new FilesPage(complain)),
    ...ifBuilt("queues", () => new QueuesPage(complain)),
    ...ifBuilt("tables", () => new Tables(), {mainClass: "tables-page"}),
    ...ifBuilt("streams", () => new StreamsPage()),
    ...ifBuilt("jobs", () => new JobsPage(complain)),
    ...ifBuilt("swarms", () => new SwarmsPage(complain)),
    ...ifBuilt("content", () => new ContentPage(complain)),
    ...ifBuilt("applications", () => new ApplicationsPage(complain)),
    ...ifBuilt("ledgers", () => new ChainsPage(complain), {name: "chains"}),
    {name: "stories", label: "Stories", page: new StoriesPage()},
  ];
}
