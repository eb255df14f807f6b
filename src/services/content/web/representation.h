// Turns the content that was found for a request into its answer: caching, conditions, ranges and content types.
#pragma once

#include "services/content/unixfs/file_stream.h"
#include "services/content/web/negotiation.h"
#include "services/content/web/target.h"

namespace asterism::content::web {

struct Question {
  const HttpRequest& request;
  Target target;
  Wishes wishes;
  std::optional<Duration> ttl{};  // of the root's name, if it has one
};

struct Answer {
  HttpResponse response;
  /// Yields the body in the place of the response's own. It has not been called yet.
  std::unique_ptr<PieceStream> stream{};
  std::optional<uint64_t> stream_bytes{};
};

/// It has either a file or a stream.
struct Representation {
  int status = 200;  // with another one, conditions and ranges are ignored
  std::string etag{};
  Format format = Format::native;
  std::string media_type{};  // empty: that of the format, else by the file's name or its bytes
  std::string name{};        // of the file; for another format, without the extension
  bool is_page = false;      // the gateway's own HTML
  std::vector<Cid> roots{};  // for X-Ipfs-Roots
  std::optional<UnixfsNode> file{};
  std::unique_ptr<PieceStream> stream{};
};

/// Bytes in memory, as Representation::file.
UnixfsNode file_of(Bytes bytes);

/// The source must outlive the answer. Errors: those of FileStream.
Task<Result<Answer>> present(BlockSource& source, const Question& question, Representation content);

/// The status that clients act on, and the error's message.
HttpResponse error_response(const Error& error, bool only_if_cached);

}  // namespace asterism::content::web
