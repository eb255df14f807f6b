// The pages of the services and of the stories, in the order of their tabs.
import {ApplicationsPage} from "./applications";
import {ChainsPage} from "./chains";
import {ContentPage} from "./content";
import {FilesPage} from "./files";
import {JobsPage} from "./jobs";
import {KeysPage} from "./keys";
import {LogPage} from "./log";
import type {Keyspace} from "./model";
import {QueuesPage} from "./queues";
import {StoriesPage} from "./stories";
import {StreamsPage} from "./streams";
import {SwarmsPage} from "./swarms";
import {Tables} from "./tables";

export interface Page {
  readonly element: HTMLElement;
  /** Called at the start and whenever the URL changes. `place` is the rest of the URL after `#name/`. */
  show?(shown: boolean, place: string): void;
  /** Called when the node pushes the schema. */
  setSchema?(keyspaces: Keyspace[]): void;
}

interface PageEntry {
  /** The page's URL is `#name`. */
  name: string;
  label: string;
  page: Page;
  /** The CSS class of the page's `main` element. */
  mainClass?: string;
}

/** `complain` shows an error in the console's banner. */
export function makePages(complain: (text: string | undefined) => void): PageEntry[] {
  return [
    {name: "tables", label: "Tables", page: new Tables(), mainClass: "tables-page"},
    {name: "log", label: "Log", page: new LogPage(complain)},
    {name: "queues", label: "Queues", page: new QueuesPage(complain)},
    {name: "keys", label: "Keys", page: new KeysPage(complain)},
    {name: "streams", label: "Streams", page: new StreamsPage()},
    {name: "files", label: "Files", page: new FilesPage(complain)},
    {name: "jobs", label: "Jobs", page: new JobsPage(complain)},
    {name: "chains", label: "Chains", page: new ChainsPage(complain)},
    {name: "applications", label: "Applications", page: new ApplicationsPage(complain)},
    {name: "swarms", label: "Swarms", page: new SwarmsPage(complain)},
    {name: "content", label: "Content", page: new ContentPage(complain)},
    {name: "stories", label: "Stories", page: new StoriesPage()},
  ];
}
