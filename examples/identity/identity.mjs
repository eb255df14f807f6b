// An identity rotates its key and signs in to an application. Usage: node identity.mjs URL...
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { Resolver } from "did-resolver";
import {
  ContractFactory, FetchRequest, HDNodeWallet, JsonRpcApiProvider, encodeBytes32String, keccak256, toQuantity, toUtf8Bytes,
} from "ethers";
import erc1056 from "ethr-did-registry";
import { getResolver } from "ethr-did-resolver";
import { SiweMessage, generateNonce } from "siwe";

const YEAR = 365 * 24 * 60 * 60;

// Sends each request to the next node, and repeats it at another one if that node does not answer.
class Cluster extends JsonRpcApiProvider {
  constructor(urls) {
    // Without `cacheTimeout: -1`, ethers repeats answers for 250 ms, in which this chain creates several blocks.
    super(undefined, { cacheTimeout: -1, staticNetwork: true, batchMaxCount: 1 });
    this.urls = new Set(urls);
    this.turn = 0;
    this._start();
  }

  async _send(call) {
    while (this.urls.size > 0) {
      const url = [...this.urls][this.turn++ % this.urls.size];
      try {
        const request = new FetchRequest(url);
        request.body = call;
        const response = await request.send();
        response.assertOk();
        // A node can die after it has passed a transaction on. The chain then has it, and takes it only once.
        const isRepeated = response.bodyJson.error?.message === "already known";
        return [isRepeated ? { id: call.id, result: keccak256(call.params[0]) } : response.bodyJson];
      } catch (error) {
        if (this.urls.delete(url)) console.log(`Skipping ${url}: ${error.shortMessage ?? error.message}`);
      }
    }
    console.error("No node answers. Pass the URLs of the nodes, such as http://127.0.0.1:8545.");
    process.exit(1);
  }
}

const chain = new Cluster(process.argv.slice(2));
const mined = async (transaction) => (await transaction).wait();

// The development accounts sign here and not on a node, so that a repeated transaction is the same one.
const accounts = HDNodeWallet.fromPhrase("test test test test test test test test test test test junk", "", "m/44'/60'/0'/0");
const [deployer, oldKey, newKey] = [0, 6, 7].map((index) => accounts.deriveChild(index).connect(chain));

const { chainId } = await chain.getNetwork();
const registry = await ContractFactory.fromSolidity(erc1056.EthereumDIDRegistry, deployer).deploy();
await registry.waitForDeployment();
console.log(`The registry is ${registry.target}.`);

// Builds the DID document from the registry's events.
async function resolve(did) {
  const resolver = new Resolver(getResolver({ chainId, registry: registry.target, provider: chain }));
  const { didDocument, didResolutionMetadata } = await resolver.resolve(did);
  if (!didDocument) throw new Error(`the DID cannot be resolved: ${didResolutionMetadata.message ?? didResolutionMetadata.error}`);
  return didDocument;
}

// Returns the addresses that may authenticate. An account id has the form eip155:CHAIN:ADDRESS.
function authenticationKeys(document) {
  return document.verificationMethod
    .filter((method) => document.authentication.includes(method.id) && method.blockchainAccountId)
    .map((method) => method.blockchainAccountId.split(":")[2]);
}

// The application stores no passwords and no keys, only the nonces that it has issued.
const unusedNonces = new Set();

function issueNonce() {
  const nonce = generateNonce();
  unusedNonces.add(nonce);
  return nonce;
}

// Returns the DID that has signed in, or throws the reason for the refusal.
async function checkSignIn({ message, signature }) {
  const fields = new SiweMessage(message);
  if (!unusedNonces.delete(fields.nonce)) throw new Error("the nonce is used or unknown");
  if (BigInt(fields.chainId) !== chainId) throw new Error("the message names another chain");
  const { success, error } = await fields.verify({ signature, domain }, { suppressExceptions: true });
  if (!success) throw new Error(error.type);
  // The signature proves who holds the key. The DID document says whether that key speaks for the identity now.
  const document = await resolve(fields.resources?.[0]);
  if (!authenticationKeys(document).includes(fields.address)) throw new Error("the key is not in the DID document");
  return document.id;
}

const application = createServer(async (request, response) => {
  try {
    if (request.url === "/nonce") response.end(issueNonce());
    else if (request.url === "/sign-in") response.end(`accepted as ${await checkSignIn(await json(request))}`);
    else response.writeHead(404).end();
  } catch (error) {
    response.writeHead(401).end(`refused, ${error.message}`);
  }
});
await once(application.listen(0, "127.0.0.1"), "listening");
const domain = `127.0.0.1:${application.address().port}`;

// The client signs a message (EIP-4361) that names the application, a fresh nonce and the DID.
async function sign(key, did) {
  const nonce = await (await fetch(`http://${domain}/nonce`)).text();
  const message = new SiweMessage({
    domain, uri: `http://${domain}/sign-in`, version: "1", chainId: Number(chainId), nonce,
    issuedAt: new Date().toISOString(), address: key.address, resources: [did],
  }).prepareMessage();
  return { message, signature: await key.signMessage(message) };
}

async function signIn(signed) {
  return (await fetch(`http://${domain}/sign-in`, { method: "POST", body: JSON.stringify(signed) })).text();
}

// The identity is named after its first key. It registers by publishing its web site.
const identity = oldKey.address;
const did = `did:ethr:${toQuantity(chainId)}:${identity}`;
const service = encodeBytes32String("did/svc/LinkedDomains");
await mined(registry.connect(oldKey).setAttribute(identity, service, toUtf8Bytes("https://example.org"), YEAR));
const registered = await resolve(did);
console.log(`The identity is ${registered.id}.`);
console.log(`Its document lists the site ${registered.service[0].serviceEndpoint}.`);
console.log(`Its document lists the key ${authenticationKeys(registered)}.`);
console.log(`Sign-in with that key: ${await signIn(await sign(oldKey, did))}.`);

const rotation = await mined(registry.connect(oldKey).changeOwner(identity, newKey));
console.log(`\nThe identity rotates its key in block ${rotation.blockNumber}.`);
console.log(`Its document lists the key ${authenticationKeys(await resolve(did))}.`);
const signed = await sign(newKey, did);
console.log(`Sign-in with the new key: ${await signIn(signed)}.`);
console.log(`The same message again: ${await signIn(signed)}.`);
console.log(`Sign-in with the old key: ${await signIn(await sign(oldKey, did))}.`);

try {
  await mined(registry.connect(oldKey).changeOwner(identity, oldKey));
  console.log("Rotation back with the old key: accepted.");
} catch (error) {
  if (error.code !== "CALL_EXCEPTION") throw error;
  console.log(`Rotation back with the old key: refused by the registry (${error.reason}).`);
}

application.close();
application.closeAllConnections();
