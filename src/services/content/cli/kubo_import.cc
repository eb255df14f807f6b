#include "services/content/cli/kubo_import.h"

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/runtime/real/files.h"
#include "front/command/ask_nodes.h"
#include "front/command/printable.h"
#include "front/http/http_client.h"
#include "front/http/json_members.h"
#include "services/content/identity/ipns_record.h"
#include "services/content/identity/multiaddr.h"
#include "services/content/ipld/multibase.h"

namespace asterism {
namespace {

namespace json = boost::json;

/// Kubo's key `self` gets this name, since the cluster has its own.
constexpr const char* kubos_own_key = "kubo";
constexpr Duration kubo_answer_limit = 10min;
constexpr size_t kubo_answer_bytes_max = 512 << 20;

json::object object_of(BytesView text) { return parse_json_object(text).value_or(json::object()); }

class KuboImport {
 public:
  KuboImport(IpfsClient& client, std::string folder, std::function<void(const std::string&)> tell)
      : client_(client), folder_(std::move(folder)), tell_(std::move(tell)) {}

  Task<Result<KuboImported>> run() {
    const Result<Bytes> api = read_file(folder_ + "/api");
    const auto address = content::Multiaddr::parse(without_line_end(api.value_or("")));
    if (!address)
      co_return fail(ErrorCode::not_found,
                     "no Kubo runs in {}: name its folder, such as ~/.ipfs, and start `ipfs daemon`", folder_);
    kubo_ = address->address();
    CO_TRY_STATUS(co_await connect());
    CO_TRY_STATUS(co_await copy_pins("recursive"));
    CO_TRY_STATUS(co_await copy_pins("direct"));
    CO_TRY_STATUS(co_await copy_files());
    CO_TRY_STATUS(co_await copy_keys());
    co_return done_;
  }

 private:
  Task<Result<Bytes>> ask_kubo(std::string command) {
    const HttpCall call{.to = kubo_,
                        .method = HttpMethod::post,
                        .target = "/api/v0/" + command,
                        .limit = kubo_answer_limit,
                        .response_bytes_max = kubo_answer_bytes_max};
    Result<HttpResponse> response = co_await http_call(client_.network(), call);
    if (!response)
      co_return fail(ErrorCode::unavailable, "Kubo does not answer at {}: {}", kubo_.to_string(),
                     response.error().message);
    if (response->status != 200)
      co_return fail(ErrorCode::invalid_argument, "Kubo refuses {}: {}", command,
                     printable(response->body.substr(0, 200)));
    co_return std::move(response->body);
  }

  IpfsCall with_upload(IpfsCall call, const Bytes& content) const {
    Bytes body = fmt::format("--{0}\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n{1}\r\n--{0}--\r\n",
                             client_.boundary(), content);
    call.upload = [body = std::move(body)]() mutable -> Result<Bytes> { return std::exchange(body, {}); };
    return call;
  }

  /// Yields whether the cluster has done it. What it refuses is noted as left out.
  Task<Result<bool>> try_call(IpfsCall call, std::string what) {
    tell_(what);
    const Status done = co_await client_.lines(std::move(call), [](const json::object&) {});
    if (done) co_return true;
    if (done.error().code != ErrorCode::invalid_argument) co_return fail(done.error());
    done_.left_out.push_back(fmt::format("{}: {}", what, done.error().message));
    co_return false;
  }

  Task<Status> connect() {
    CO_TRY(const Bytes identity, co_await ask_kubo("id"));
    std::string refusal = "it has no address of TCP, or runs offline";
    const json::object described = object_of(identity);
    for (const json::value& each : array_member(described, "Addresses")) {
      const std::string address(each.is_string() ? each.get_string() : "");
      if (!content::Multiaddr::parse(address)) continue;
      const auto connected = co_await client_.last_line({.command = "swarm/connect", .query = {{"arg", address}}});
      if (connected) co_return Status();
      refusal = connected.error().message;
    }
    co_return fail(ErrorCode::unavailable, "the cluster cannot connect to Kubo: {}", refusal);
  }

  Task<Status> copy_pins(std::string type) {
    CO_TRY(const Bytes lines, co_await ask_kubo("pin/ls?stream=true&names=true&type=" + type));
    for (BytesView rest = lines; !rest.empty();) {
      const BytesView line = take_until(rest, '\n');
      const json::object pin = object_of(line);
      const std::string cid = text_member(pin, "Cid");
      // Lines of progress show that a long fetch goes on.
      IpfsCall call{.command = "pin/add",
                    .query = {{"arg", cid},
                              {"name", exact_text_member(pin, "Name")},
                              {"recursive", type == "direct" ? "false" : "true"},
                              {"progress", "true"}}};
      CO_TRY(const bool is_pinned, co_await try_call(std::move(call), "pin " + cid));
      done_.pins += is_pinned;
    }
    co_return Status();
  }

  /// Each entry of the root by itself, so that the cluster's other entries stay.
  Task<Status> copy_files() {
    CO_TRY(const Bytes listing, co_await ask_kubo("files/ls?long=true&arg=/"));
    const json::object theirs = object_of(listing);
    CO_TRY(const json::object ours, co_await client_.last_line({.command = "files/ls"}));
    std::set<std::string> present;
    for (const json::value& entry : array_member(ours, "Entries"))
      present.insert(exact_text_member(entry.as_object(), "Name"));
    for (const boost::json::object& entry : objects_in(theirs, "Entries")) {
      const std::string name = exact_text_member(entry, "Name"), cid = text_member(entry, "Hash");
      const std::string path = "/ipfs-files/" + name;
      if (present.contains(name)) {
        // The comparison reads only the cluster's blocks, and `gc` may have removed those of an earlier run.
        const IpfsCall fetch{.command = "dag/stat", .query = {{"arg", cid}, {"progress", "true"}}};
        CO_TRY(const bool is_fetched, co_await try_call(fetch, printable(path)));
        if (!is_fetched) continue;
        CO_TRY(const json::object compared,
               co_await client_.last_line(
                   {.command = "asterism/status", .query = {{"arg", path}, {"key", "/ipfs/" + cid}}}));
        if (integer_member(compared, "Changes") > 0)
          done_.left_out.push_back(printable(path) + ": the cluster has other content there");
        continue;
      }
      IpfsCall call{.command = "asterism/checkout", .query = {{"arg", "/ipfs/" + cid}, {"arg", path}}};
      CO_TRY(const bool is_copied, co_await try_call(std::move(call), printable(path)));
      done_.files += is_copied;
    }
    co_return Status();
  }

  /// As `ipfs key export` writes it. Kubo's RPC gives out no keys.
  Result<Bytes> read_key(const std::string& name) const {
    if (name != "self")
      return read_file(fmt::format("{}/keystore/key_{}", folder_, to_digits(content::Multibase::base32, name)));
    TRY(const Bytes config, read_file(folder_ + "/config"));
    const json::object parsed = object_of(config);
    const json::value* text = find_member(parsed, "Identity.PrivKey");
    Bytes key;
    if (text == nullptr || !text->is_string() || !from_base64(text->get_string(), key, 16 << 10))
      return fail(ErrorCode::corrupt, "{}/config has no private key", folder_);
    return key;
  }

  Task<Status> copy_keys() {
    CO_TRY(const Bytes listing, co_await ask_kubo("key/list"));
    const json::object theirs = object_of(listing);
    CO_TRY(const json::object ours, co_await client_.last_line({.command = "key/ls"}));
    std::set<std::string> present;
    for (const json::value& key : array_member(ours, "Keys")) present.insert(text_member(key.as_object(), "Id"));
    for (const boost::json::object& key : objects_in(theirs, "Keys")) {
      const std::string name = exact_text_member(key, "Name"), id = text_member(key, "Id");
      bool has_key = present.contains(id);
      if (!has_key) {
        CO_TRY(const Bytes secret, read_key(name));
        const IpfsCall call{.command = "key/import", .query = {{"arg", name == "self" ? kubos_own_key : name}}};
        CO_TRY(has_key, co_await try_call(with_upload(call, secret), "key " + printable(name)));
        done_.keys += has_key;
      }
      if (has_key) CO_TRY_STATUS(co_await copy_name(id));
    }
    co_return Status();
  }

  /// The record is signed anew here, with the next sequence number: only such records are kept from expiring.
  Task<Status> copy_name(std::string id) {
    const Result<Bytes> answer = co_await ask_kubo("routing/get?timeout=30s&arg=/ipns/" + id);
    if (!answer && answer.error().code != ErrorCode::invalid_argument) co_return fail(answer.error());
    Bytes record;
    const std::string encoded = text_member(object_of(answer.value_or("")), "Extra");
    if (encoded.empty() || !from_base64(encoded, record, 16 << 10)) co_return Status();  // it was never published
    const IpfsCall put = with_upload({.command = "routing/put", .query = {{"arg", "/ipns/" + id}}}, record);
    const Result<json::object> stored = co_await client_.last_line(put);
    if (!stored && stored.error().message.contains("newer value")) co_return Status();  // an earlier run has done this
    CO_TRY_STATUS(stored);
    CO_TRY(const content::IpnsRecord decoded, content::decode_record(record));
    IpfsCall publish{.command = "name/publish",
                     .query = {{"arg", decoded.value},
                               {"key", id},
                               {"ttl", fmt::format("{}ms", decoded.ttl / 1ms)},
                               {"resolve", "false"}}};
    CO_TRY(const bool is_published, co_await try_call(std::move(publish), "name " + id));
    done_.names += is_published;
    if (decoded.value.starts_with("/ipfs/")) CO_TRY_STATUS(co_await keep_content(decoded.value, id));
    co_return Status();
  }

  /// Kubo keeps what its mutable files hold without a pin. Here `gc` would remove it.
  Task<Status> keep_content(std::string path, std::string name) {
    const auto pinned = co_await client_.last_line({.command = "pin/ls", .query = {{"arg", path}}});
    IpfsCall call{.command = pinned ? "dag/stat" : "pin/add", .query = {{"arg", path}, {"progress", "true"}}};
    if (!pinned) call.query.emplace_back("name", "/ipns/" + name);
    CO_TRY_STATUS(co_await try_call(std::move(call), "the content of " + name));
    co_return Status();
  }

  IpfsClient& client_;
  const std::string folder_;
  const std::function<void(const std::string&)> tell_;
  Address kubo_;
  KuboImported done_;
};

}  // namespace

Task<Result<KuboImported>> import_kubo(IpfsClient& client, std::string folder,
                                       std::function<void(const std::string&)> tell) {
  KuboImport import(client, std::move(folder), std::move(tell));
  co_return co_await import.run();
}

}  // namespace asterism
