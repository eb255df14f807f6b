#include "filesystem/file_browser.h"

#include <boost/json.hpp>

#include "filesystem/cluster_files.h"
#include "gateway/http_login.h"

namespace asterism {

namespace json = boost::json;

namespace {

HttpResponse answer(const Result<HttpResponse>& done) {
  if (done) return *done;
  const Error& error = done.error();
  return HttpResponse::json(409,
                            json::serialize(json::object{{"error", error.message}, {"code", to_string(error.code)}}));
}

/// No form of another page can send such a type.
Status check_sender(const HttpRequest& request, std::string_view type) {
  const std::string* sent = request.header("Content-Type");
  if (is_same_origin(request) && sent != nullptr && sent->starts_with(type)) return {};
  return fail(ErrorCode::invalid_argument, "only pages of this node may do this, with {}", type);
}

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
  if (context_.logins == nullptr) return FileUser::named("console");
  const auto login = credentials_of(request);
  if (!login) return FileUser::named("root");  // the caller knows the folder's secret
  return FileUser::of(Principal(context_.access, login->name));
}

Result<FileBrowser::Order> FileBrowser::read_order(const HttpRequest& request) const {
  TRY_STATUS(check_sender(request, "application/json"));
  json::error_code bad;
  const json::value body = json::parse(request.body, bad);
  const json::object* members = bad ? nullptr : body.if_object();
  if (members == nullptr) return fail(ErrorCode::invalid_argument, "the body is no JSON object");
  const auto text = [&](const char* name) {
    const json::value* value = members->if_contains(name);
    return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
  };
  Order order{.user = user_of(request), .path = text("path"), .to = text("to"), .after = text("after")};
  const auto number = [&](const char* name, uint64_t otherwise) {
    const json::value* value = members->if_contains(name);
    return value != nullptr && value->is_int64() ? static_cast<uint64_t>(std::max<int64_t>(0, value->get_int64()))
                                                 : otherwise;
  };
  order.offset = number("offset", 0);
  order.size = number("size", FileReader::read_bytes_max);
  return order;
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
                              context_.member.cluster.nodes().size());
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
  CO_TRY_STATUS(check_sender(request, "application/octet-stream"));
  const std::string* path = request.parameter("path");
  const std::string* replace = request.parameter("replace");
  const Files::Creation creation{.replace = replace != nullptr && *replace == "true"};
  CO_TRY(const auto writer, co_await files_.create(user_of(request), path != nullptr ? *path : "", creation));
  CO_TRY_STATUS(co_await writer->write(std::move(request.body)));
  CO_TRY_STATUS(co_await writer->close());
  co_return HttpResponse::json(200, "{}");
}

ServiceRoute FileBrowser::route(std::string path, Handler handler) {
  return {HttpMethod::post, std::move(path), [this, handler](HttpRequest request) -> Task<HttpResponse> {
            auto order = read_order(request);
            if (!order) co_return answer(fail(order.error()));
            co_return answer(co_await (this->*handler)(std::move(*order)));
          }};
}

std::vector<ServiceRoute> FileBrowser::routes() {
  return {route("/files/list", &FileBrowser::list),
          route("/files/read", &FileBrowser::read),
          route("/files/directory", &FileBrowser::make_directory),
          route("/files/rename", &FileBrowser::rename),
          route("/files/delete", &FileBrowser::remove),
          {HttpMethod::post, "/files/write", [this](HttpRequest request) -> Task<HttpResponse> {
             co_return answer(co_await write(std::move(request)));
           }}};
}

}  // namespace asterism
