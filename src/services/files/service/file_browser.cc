#include "services/files/service/file_browser.h"

#include <boost/json.hpp>

#include "front/http/http_login.h"
#include "services/files/cluster/cluster_files.h"

namespace asterism {

namespace json = boost::json;

namespace {

json::object to_json(std::string_view name, const Names::Entry& entry) {
  const bool is_directory = entry.kind == Names::Kind::directory;
  return {{"name", name},
          {"directory", is_directory},
          {"size", is_directory ? entry.children : entry.bytes},
          {"owner", entry.owner},
          {"group", entry.group},
          {"mode", entry.mode},
          {"modified_ms", entry.modified.us / 1000}};
}

}  // namespace

/// The login itself was checked before the request came here.
FileUser FileBrowser::user_of(const HttpRequest& request) const {
  const auto login = credentials_of(request);
  FileUser user = context_.logins == nullptr ? FileUser::named("console")
                  : login                    ? FileUser::of(Principal(context_.access, login->name))
                                             : FileUser::named("root");  // the caller knows the folder's secret
  user.from = request.from;
  return user;
}

FileBrowser::Order FileBrowser::read_order(const JsonCall& call) const {
  return {.user = user_of(call.request),
          .path = call.text("path"),
          .to = call.text("to"),
          .after = call.text("after"),
          .offset = call.number("offset"),
          .size = call.number("size", FileReader::read_bytes_max)};
}

// What there is.

bool FileBrowser::is_up(NodeId node) const { return node == context_.self || context_.member.liveness.up(node); }

json::array FileBrowser::names_of(const std::set<NodeId>& nodes) const {
  json::array names;
  for (const NodeId id : nodes)
    if (const NodeInfo* node = context_.member.cluster.node(id); node != nullptr && is_up(id))
      names.emplace_back(node->name);
  return names;
}

/// They have small contents, too.
std::set<NodeId> FileBrowser::holders_of_names() const {
  std::set<NodeId> nodes;
  for (const auto& [id, group] : context_.member.cluster.groups().all())
    if (group.scope == names_scope) nodes.insert(group.replicas.begin(), group.replicas.end());
  return nodes;
}

/// Counts nodes that are up: "nodes" that have something of it, how many "copies" the piece has that has the fewest,
/// and how many are "wanted". Nothing where the user may not read it.
Task<void> FileBrowser::add_copies(FileUser user, std::string path, const Names::Entry& entry, json::object& into) {
  std::vector<FileReader::Part> parts;
  if (entry.bytes > Names::small_bytes_max) {
    const auto reader = co_await files_.open(std::move(user), std::move(path));
    if (!reader) co_return;
    parts = (*reader)->parts();
  }
  const auto count = [&](const auto& of) {
    return static_cast<size_t>(std::ranges::count_if(of, [&](NodeId node) { return is_up(node); }));
  };
  const std::set<NodeId> names = holders_of_names();
  std::set<NodeId> nodes = parts.empty() ? names : std::set<NodeId>();
  size_t copies = count(names);
  size_t wanted = names.size();
  if (!parts.empty()) {
    wanted = std::min<size_t>(entry.copies != 0 ? entry.copies : ClusterFiles::copies_unless_told,
                              context_.member.cluster.ring().machines());
    copies = SIZE_MAX;
  }
  for (const FileReader::Part& part : parts) {
    if (part.nodes.empty() && part.piece == 0) continue;  // it lies with the name
    nodes.insert(part.nodes.begin(), part.nodes.end());
    copies = std::min(copies, count(part.nodes));
  }
  into["nodes"] = names_of(nodes);
  into["copies"] = copies == SIZE_MAX ? wanted : copies;
  into["wanted"] = wanted;
}

Task<Result<HttpResponse>> FileBrowser::list(Order order) {
  CO_TRY(const Names::Entry entry, co_await files_.find(order.user, order.path));
  json::object report{{"entry", to_json(order.path, entry)}};
  if (entry.kind != Names::Kind::directory) {
    co_await add_copies(order.user, order.path, entry, report["entry"].get_object());
    co_return HttpResponse::json(200, json::serialize(report));
  }
  CO_TRY(const Names::Page page, co_await files_.list(order.user, order.path, order.after, page_entries));
  std::vector<json::object> entries(page.entries.size());
  TaskGroup asking(context_.executor);
  for (size_t i = 0; i < entries.size(); ++i) {
    const auto& [name, found] = page.entries[i];
    entries[i] = to_json(name, found);
    asking.spawn(add_copies(order.user, (order.path == "/" ? "" : order.path) + "/" + name, found, entries[i]));
  }
  co_await asking.join();
  report["entries"] = json::array(entries.begin(), entries.end());
  report["more"] = page.more;
  co_return HttpResponse::json(200, json::serialize(report));
}

Task<Result<HttpResponse>> FileBrowser::read(Order order) {
  CO_TRY(const auto reader, co_await files_.open(std::move(order.user), std::move(order.path)));
  const Names::Entry& entry = reader->entry();
  const std::string tag = fmt::format("\"{}-{}-{}\"", entry.id, entry.modified.us, entry.bytes);
  CO_TRY(Bytes bytes, co_await reader->read(order.offset, order.size));
  co_return HttpResponse{200, {{"Content-Type", "application/octet-stream"}, {"ETag", tag}}, std::move(bytes)};
}

// Changes.

Task<Result<HttpResponse>> FileBrowser::make_directory(Order order) {
  CO_TRY_STATUS(co_await files_.make_directory(std::move(order.user), std::move(order.path), 0755, false));
  co_return HttpResponse::json(200, "{}");
}

Task<Result<HttpResponse>> FileBrowser::rename(Order order) {
  CO_TRY_STATUS(co_await files_.rename(std::move(order.user), std::move(order.path), std::move(order.to), false));
  co_return HttpResponse::json(200, "{}");
}

Task<Result<HttpResponse>> FileBrowser::remove(Order order) {
  CO_TRY_STATUS(co_await files_.remove(std::move(order.user), std::move(order.path), true));
  co_return HttpResponse::json(200, "{}");
}

Task<Result<HttpResponse>> FileBrowser::write(HttpRequest request) {
  if (!is_from_own_page(request, "application/octet-stream"))
    co_return json_error(403, "only pages of this node may do this, with application/octet-stream");
  const std::string* path = request.parameter("path");
  const std::string* replace = request.parameter("replace");
  const Files::Creation creation{.replace = replace != nullptr && *replace == "true"};
  CO_TRY(const auto writer, co_await files_.create(user_of(request), path != nullptr ? *path : "", creation));
  CO_TRY_STATUS(co_await writer->write(std::move(request.body)));
  CO_TRY_STATUS(co_await writer->close());
  co_return HttpResponse::json(200, "{}");
}

std::vector<ServiceRoute> FileBrowser::routes() {
  const JsonRouter router(context_.http_guard,
                          {.status_of = [](const Error&) { return 409; }, .checks_members = false});
  const auto route = [&](std::string path, Handler handler) {
    return router.route({.path = std::move(path)},
                        [this, handler](JsonCall& call) { return (this->*handler)(read_order(call)); });
  };
  const auto upload = [this, router](HttpRequest request) -> Task<HttpResponse> {
    const auto written = co_await write(std::move(request));
    co_return written ? *written : router.refusal(written.error());
  };
  return {route("/files/list", &FileBrowser::list),
          route("/files/read", &FileBrowser::read),
          route("/files/directory", &FileBrowser::make_directory),
          route("/files/rename", &FileBrowser::rename),
          route("/files/delete", &FileBrowser::remove),
          {HttpMethod::post, "/files/write", upload}};
}

}  // namespace asterism
