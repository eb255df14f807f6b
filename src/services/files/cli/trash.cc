#include "services/files/cli/trash.h"

#include "front/command/ask_nodes.h"

namespace asterism {

namespace json = boost::json;

Task<Result<std::optional<Trash>>> Trash::find(RemoteFiles& files) {
  CO_TRY(const json::object defaults, co_await files.call(HttpMethod::get, "GETSERVERDEFAULTS", "/"));
  if (integer_member(defaults, "FsServerDefaults.trashInterval") == 0) co_return std::nullopt;
  CO_TRY(const json::object root, co_await files.call(HttpMethod::get, "GETTRASHROOT", "/"));
  co_return Trash(exact_text_member(root, "Path"));
}

bool Trash::holds(const std::string& path) const { return path == root_ || path.starts_with(root_ + "/"); }

Task<Result<std::string>> Trash::take(RemoteFiles& files, std::string path) const {
  if (path == "/" || root_.starts_with(path + "/"))
    co_return fail(ErrorCode::invalid_argument, "{} holds your trash: --skip-trash removes both", path);
  CO_TRY(std::ignore, co_await files.find(path));
  // Something of that name may be there already, or a file where a directory is needed.
  const std::string mark = std::to_string(RealClock().wall_now().us / 1000);
  const size_t top = std::min(path.find('/', 1), path.size());
  Error last;
  for (const std::string& name : {path, path + mark, path.substr(0, top) + mark + path.substr(top)}) {
    const std::string target = root_ + "/Current" + name;
    auto done =
        co_await files.call(HttpMethod::put, "MKDIRS", target.substr(0, target.rfind('/')), {{"permission", "700"}});
    if (done)
      done = co_await files.call(HttpMethod::put, "RENAME", path, {{"destination", target}, {"renameoptions", "NONE"}});
    if (done) co_return target;
    last = done.error();
    if (last.code != ErrorCode::already_exists && last.code != ErrorCode::invalid_argument) break;
  }
  co_return fail(last);
}

}  // namespace asterism
