#include "services/content/web/lookup.h"

#include "engine/base/hash.h"
#include "services/content/unixfs/car_stream.h"
#include "services/content/unixfs/tar_stream.h"
#include "services/content/web/pages.h"
#include "services/content/web/redirects_file.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

constexpr std::string_view page_media_type = "text/html; charset=utf-8";

Answer not_acceptable(const Cid& cid, Format wanted) {
  return {plain_response(406, fmt::format("{} is {}, and the gateway does not convert it to {}: ask for ?format=raw",
                                          cid, multicodec_name(cid.codec), names_of(wanted).parameter))};
}

Result<CarOptions> car_options(const CarWishes& wishes) {
  CarOptions options{.duplicates = wishes.duplicates};
  if (wishes.scope == "block") options.scope = DagScope::block;
  if (wishes.scope == "entity") options.scope = DagScope::entity;
  TRY(options.bytes, EntityBytes::parse(wishes.entity_bytes));
  return options;
}

class Lookup {
 public:
  Lookup(BlockSource& source, const Question& question, ContentPath root, WallTime now)
      : source_(source), question_(question), root_(std::move(root)), now_(now) {}

  Task<Result<Answer>> run();

 private:
  Task<Status> resolve(std::vector<std::string> segments);
  Task<Result<Answer>> as_block(Format format);
  Task<Result<Answer>> as_car();
  Task<Result<Answer>> as_tar();
  Task<Result<Answer>> by_codec();
  Task<Result<Answer>> as_directory(UnixfsNode directory);
  Task<Result<std::optional<RedirectRule>>> find_rule();
  Task<Result<Answer>> by_rule(RedirectRule rule);
  Task<Result<Answer>> present_content() { return present(source_, question_, std::move(content_)); }

  BlockSource& source_;
  const Question& question_;
  const Target& target_ = question_.target;
  const Wishes& wishes_ = question_.wishes;
  const ContentPath root_;
  const WallTime now_;
  ResolvedPath path_{};
  Representation content_;
  bool is_rewritten_ = false;  // the path is that of a rule
};

Task<Result<Answer>> Lookup::run() {
  const Format format = wishes_.format;
  ASSERT(format != Format::ipns_record);
  const Status resolved = co_await resolve(target_.segments);
  if (resolved && format == Format::raw) co_return co_await as_block(format);
  if (resolved && format == Format::car) co_return co_await as_car();
  if (resolved && format == Format::tar) co_return co_await as_tar();
  if (resolved) co_return co_await by_codec();

  // Rules are for sites with an origin of their own, and never change what a client verifies.
  const bool wants_file = format == Format::native || format == Format::json || format == Format::cbor;
  if (!is_missing_link(resolved.error()) || target_.origin == Target::Origin::shared || !wants_file)
    co_return fail(resolved.error());
  CO_TRY(std::optional<RedirectRule> rule, co_await find_rule());
  if (!rule) co_return fail(resolved.error());
  co_return co_await by_rule(std::move(*rule));
}

/// Sets the path, and what the content takes from it.
Task<Status> Lookup::resolve(std::vector<std::string> segments) {
  ContentPath whole = root_;
  whole.segments.insert(whole.segments.end(), segments.begin(), segments.end());
  content_.name = whole.segments.empty() ? "" : whole.segments.back();
  CO_TRY(path_, co_await resolve_path(source_, std::move(whole)));
  content_.roots.assign(path_.roots.begin() + std::ssize(root_.segments), path_.roots.end());
  content_.etag = fmt::format("\"{}\"", path_.cid);
  co_return Status();
}

Task<Result<Answer>> Lookup::as_block(Format format) {
  CO_TRY(Bytes block, co_await source_.get(path_.cid));
  const bool has_links = format == Format::dag_json || format == Format::dag_cbor;
  if (has_links && wishes_.format == Format::native && wishes_.accepts_html && !wishes_.is_download) {
    content_.etag = fmt::format("\"DagIndex-{}_CID-{}\"", pages_version, path_.cid);
    content_.media_type = page_media_type;
    content_.is_page = true;
    block = block_page(target_, path_.cid, block);
  } else {
    content_.etag = fmt::format("\"{}.{}\"", path_.cid, names_of(format).parameter);
    content_.format = format;
    content_.name = path_.cid.text();
  }
  content_.file = file_of(std::move(block));
  co_return co_await present_content();
}

Task<Result<Answer>> Lookup::as_car() {
  // The answer's stream is not called for HEAD, and cannot report a missing block.
  if (question_.request.method == HttpMethod::head) CO_TRY_STATUS(co_await source_.get(path_.cid));
  CO_TRY(const CarOptions options, car_options(wishes_.car));
  std::string variant = fmt::format("{} {} {}:{}", static_cast<int>(options.scope), options.duplicates,
                                    options.bytes.from, options.bytes.to.value_or(-1));
  for (const Cid& passed : path_.passed) variant += passed.bytes();
  content_.etag = fmt::format("W/\"{}.car.{:016x}\"", path_.cid, xxh3(variant, 0));
  content_.format = Format::car;
  content_.media_type = fmt::format("{}; version=1; order=dfs; dups={}", names_of(Format::car).media_type,
                                    options.duplicates ? 'y' : 'n');
  content_.name = path_.cid.text();
  content_.stream = std::make_unique<CarStream>(source_, path_, options);
  co_return co_await present_content();
}

Task<Result<Answer>> Lookup::as_tar() {
  CO_TRY(Bytes block, co_await source_.get(path_.cid));
  if (!decode_unixfs(path_.cid, std::move(block))) co_return not_acceptable(path_.cid, Format::tar);
  content_.etag = fmt::format("W/\"{}.x-tar\"", path_.cid);
  content_.format = Format::tar;
  content_.name = path_.cid.text();
  const Mtime mtime{.seconds = now_.us / 1'000'000};
  content_.stream = std::make_unique<TarStream>(
      source_, path_.cid, TarOptions{.root_name = content_.name, .default_mtime = mtime, .allows_climbing = true});
  co_return co_await present_content();
}

Task<Result<Answer>> Lookup::by_codec() {
  if (!path_.remainder.empty())
    co_return fail(ErrorCode::unsupported, "the path ends inside the block {}: the gateway serves only whole blocks",
                   path_.cid);
  const std::optional<Format> format = format_for_codec(wishes_, path_.cid.codec);
  if (!format) co_return not_acceptable(path_.cid, wishes_.format);
  if (*format != Format::native) co_return co_await as_block(*format);
  CO_TRY(UnixfsNode node, co_await stat_unixfs(source_, path_.cid));
  if (node.kind == UnixfsNode::Kind::directory) co_return co_await as_directory(std::move(node));
  if (node.kind == UnixfsNode::Kind::symlink) {
    content_.media_type = "inode/symlink";
    node = file_of(std::move(node.data));
  }
  content_.file = std::move(node);
  co_return co_await present_content();
}

Task<Result<Answer>> Lookup::as_directory(UnixfsNode directory) {
  // Relative links need the slash.
  if (!target_.ends_with_slash && !is_rewritten_)
    co_return Answer{redirect_to(301, target_.url_path() + '/' + encode_query(question_.request.query))};
  CO_TRY(const std::optional<UnixfsEntry> index, co_await find_entry(source_, directory, "index.html"));
  if (index) {
    CO_TRY(UnixfsNode node, co_await stat_unixfs(source_, index->cid));
    content_.name = index->name;
    if (node.kind == UnixfsNode::Kind::file) content_.file = std::move(node);
  }
  if (content_.file) co_return co_await present_content();
  // The links of a listing would lead below the path that the site lacks.
  if (is_rewritten_)
    co_return Answer{plain_response(404, "a rule of _redirects leads to a directory without index.html")};
  content_.etag = fmt::format("\"DirIndex-{}_CID-{}\"", pages_version, path_.cid);
  content_.media_type = page_media_type;
  content_.is_page = true;
  content_.stream = std::make_unique<DirectoryPage>(source_, std::move(directory), target_);
  co_return co_await present_content();
}

Task<Result<std::optional<RedirectRule>>> Lookup::find_rule() {
  const Status resolved = co_await resolve({"_redirects"});
  if (!resolved && is_missing_link(resolved.error())) co_return std::nullopt;
  CO_TRY_STATUS(resolved);
  CO_TRY(UnixfsNode node, co_await stat_unixfs(source_, path_.cid));
  if (node.kind != UnixfsNode::Kind::file)
    co_return fail(ErrorCode::corrupt, "could not read _redirects: it is no file");
  FileStream file(source_, std::move(node), {.size = redirects_bytes_max + 1});
  std::string text;
  while (text.size() < file.size()) {
    CO_TRY(const Bytes piece, co_await file.next());
    text += piece;
  }
  CO_TRY(const std::vector<RedirectRule> rules, parse_redirects(text));
  co_return match_redirects(rules, target_);
}

Task<Result<Answer>> Lookup::by_rule(RedirectRule rule) {
  if (rule.is_redirect()) co_return Answer{redirect_to(rule.status, merge_query(rule.to, question_.request.query))};
  if (!rule.to.starts_with('/'))
    co_return fail(ErrorCode::unsupported, "a rule of _redirects with the status {} must lead to a path", rule.status);
  const std::string path = rule.to.substr(0, rule.to.find_first_of("?#"));
  CO_TRY(std::vector<std::string> segments, split_path(percent_decode(path, false).value_or(path)));
  CO_TRY_STATUS(co_await resolve(std::move(segments)));
  is_rewritten_ = true;
  content_.status = rule.status;
  co_return co_await by_codec();
}

}  // namespace

Task<Result<Answer>> look_up(BlockSource& source, const Question& question, ContentPath root, WallTime now) {
  Lookup lookup(source, question, std::move(root), now);
  co_return co_await lookup.run();
}

}  // namespace asterism::content::web
