#include "services/content/web/representation.h"

#include "services/content/unixfs/resolve.h"
#include "services/content/web/conditions.h"
#include "services/content/web/media_types.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

/// Empty if nothing is known of how long a name stays.
std::string cache_control(const Question& question, const Representation& content) {
  if (question.target.is_name) return question.ttl ? fmt::format("public, max-age={}", *question.ttl / 1s) : "";
  // Another release may write another page.
  if (content.is_page) return "public, max-age=604800, stale-while-revalidate=2678400";
  return "public, max-age=29030400, immutable";
}

/// The URL that yields the negotiated format without an Accept header.
std::string content_location(const Question& question, Format format) {
  HttpHeaders query = question.request.query;
  std::erase_if(query, [](const auto& pair) { return pair.first == "format" || pair.first == "car-dups"; });
  query.emplace_back("format", names_of(format).parameter);
  if (question.wishes.car.duplicates) query.emplace_back("car-dups", "y");
  return question.target.url_path() + (question.target.ends_with_slash ? "/" : "") + encode_query(query);
}

/// Those that a 304 has too.
HttpHeaders cache_headers(const Question& question, const Representation& content) {
  const Target& target = question.target;
  HttpHeaders headers{{"Etag", content.etag}, {"Vary", "Accept"}};
  if (std::string directives = cache_control(question, content); !directives.empty())
    headers.emplace_back("Cache-Control", std::move(directives));
  if (question.wishes.is_negotiated && content.format != Format::native)
    headers.emplace_back("Content-Location", content_location(question, content.format));
  headers.emplace_back("X-Ipfs-Path", encode_url(target.root_path()) + encode_segments(target.segments) +
                                          (target.ends_with_slash ? "/" : ""));
  std::string roots;
  for (const Cid& root : content.roots) roots += (roots.empty() ? "" : ",") + root.text();
  if (!roots.empty()) headers.emplace_back("X-Ipfs-Roots", std::move(roots));
  return headers;
}

void add_browser_headers(const Wishes& wishes, const Representation& content, HttpHeaders& headers) {
  if (content.is_page) {
    headers.emplace_back("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'");
    return;
  }
  std::string name = content.name;
  bool is_attachment = wishes.is_download;
  if (content.format != Format::native) {
    name += fmt::format(".{}", names_of(content.format).extension);
    is_attachment |= content.format != Format::json && content.format != Format::dag_json;
    headers.emplace_back("X-Content-Type-Options", "nosniff");
  }
  if (!wishes.filename.empty()) name = wishes.filename;
  if (is_attachment || !wishes.filename.empty() || content.format != Format::native)
    headers.emplace_back("Content-Disposition", content_disposition(is_attachment, name));
}

/// Empty if it would take blocks before the range to tell.
Task<Result<std::string>> find_media_type(BlockSource& source, const Wishes& wishes, const Representation& content,
                                          uint64_t offset) {
  if (!content.media_type.empty()) co_return content.media_type;
  if (content.format != Format::native) co_return std::string(names_of(content.format).media_type);
  const std::string_view by_name = media_type_of_name(wishes.filename.empty() ? content.name : wishes.filename);
  if (!by_name.empty()) co_return std::string(by_name);
  const UnixfsNode& file = content.file.value();
  if (file.links.empty()) co_return std::string(sniff_media_type(file.data));
  if (offset > 0) co_return "";
  FileStream start(source, file, {.size = sniffed_bytes});
  CO_TRY(const Bytes bytes, co_await start.next());
  co_return std::string(sniff_media_type(bytes));
}

int status_of(const Error& error, bool only_if_cached) {
  switch (error.code) {
    case ErrorCode::invalid_argument:
      return 400;
    case ErrorCode::not_found:
      return only_if_cached && !is_missing_link(error) ? 412 : 404;
    case ErrorCode::too_large:
      return 410;  // the specification's status for content that a gateway refuses to serve
    case ErrorCode::unsupported:
      return 501;
    case ErrorCode::unavailable:
    case ErrorCode::overloaded:
    case ErrorCode::closed:
    case ErrorCode::not_leader:
    case ErrorCode::wrong_epoch:
      return 503;
    case ErrorCode::timeout:
      return 504;
    default:
      return 500;
  }
}

}  // namespace

UnixfsNode file_of(Bytes bytes) {
  const size_t size = bytes.size();
  return {.cid = {}, .size = size, .data = std::move(bytes), .block_bytes = size};
}

Task<Result<Answer>> present(BlockSource& source, const Question& question, Representation content) {
  ASSERT(content.file.has_value() != (content.stream != nullptr));
  const int condition = content.status == 200 ? check_conditions(question.request, content.etag) : 200;
  if (condition == 412) co_return Answer{plain_response(412, "the content has none of the Etags of If-Match")};
  Answer answer{{.status = content.status, .headers = cache_headers(question, content), .body = {}}};
  HttpHeaders& headers = answer.response.headers;
  if (condition == 304) {
    answer.response.status = 304;
    co_return answer;
  }

  Selection selection;
  if (content.file && content.status == 200) {
    selection = select_range(question.request, content.etag, content.file->size);
    answer.response.status = selection.status;
  }
  const FileRange range{.offset = selection.range.offset, .size = selection.range.size};
  if (selection.status == 416) {
    answer.response = plain_response(416, "the range begins after the end of the content");
    answer.response.headers.emplace_back("Content-Range", fmt::format("bytes */{}", content.file->size));
    co_return answer;
  }
  if (selection.status == 206)
    headers.emplace_back("Content-Range", fmt::format("bytes {}-{}/{}", range.offset, range.offset + range.size - 1,
                                                      content.file->size));
  headers.emplace_back("Accept-Ranges", content.file ? "bytes" : "none");
  CO_TRY(std::string media_type, co_await find_media_type(source, question.wishes, content, range.offset));
  if (!media_type.empty()) headers.emplace_back("Content-Type", std::move(media_type));
  add_browser_headers(question.wishes, content, headers);

  answer.stream = std::move(content.stream);
  if (content.file) {
    auto bytes = std::make_unique<FileStream>(source, std::move(*content.file), range);
    answer.stream_bytes = bytes->size();
    answer.stream = std::move(bytes);
  }
  co_return answer;
}

HttpResponse error_response(const Error& error, bool only_if_cached) {
  HttpResponse response = plain_response(status_of(error, only_if_cached), error.message);
  if (response.status == 503 || response.status == 504) response.headers.emplace_back("Retry-After", "1");
  return response;
}

}  // namespace asterism::content::web
