#include "services/files/cli/token_file.h"

#include "engine/runtime/real/files.h"
#include "front/command/ask_nodes.h"
#include "services/files/hdfs/tokens.h"

namespace asterism {

// Its head; how many tokens there are, each behind its name; how many keys follow.
constexpr BytesView magic{"HDTS\0", 5};
constexpr int64_t no_keys = 0;

Task<Status> write_token_file(RemoteFiles& files, std::string path) {
  Bytes tokens(magic);
  hdfs::put_number(tokens, static_cast<int64_t>(files.access().nodes().size()));
  for (const FilesAccess::Node& node : files.access().nodes()) {
    const std::string service = node.hdfs.to_string();
    CO_TRY(const auto answer, co_await files.call(HttpMethod::get, "GETDELEGATIONTOKEN", "/", {{"service", service}}));
    const boost::json::value* text = find_member(answer, "Token.urlString");
    if (text == nullptr || !text->is_string())
      co_return fail(ErrorCode::unavailable, "this cluster has no authentication, so clients need no token");
    CO_TRY(const Bytes token, hdfs::from_url(std::string_view(text->get_string())));
    hdfs::put_text(tokens, service);
    tokens += token;
  }
  hdfs::put_number(tokens, no_keys);
  co_return write_file(path, tokens);
}

}  // namespace asterism
