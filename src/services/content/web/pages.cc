#include "services/content/web/pages.h"

#include "engine/base/utf8.h"
#include "services/content/ipld/codecs.h"
#include "services/content/ipld/dag_json.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

constexpr size_t previewed_bytes_max = 256 << 10;
constexpr std::string_view page_style =
    ":root{color-scheme:light dark}body{font:15px system-ui,sans-serif;margin:2em auto;max-width:70em;padding:0 1em}"
    "h1{font-size:1.1em}h1,pre,td{overflow-wrap:anywhere}pre{white-space:pre-wrap}"
    "table{border-collapse:collapse;width:100%}td{border-top:1px solid #8884;padding:.4em}"
    "td:nth-child(3){text-align:right;white-space:nowrap}.ipfs-hash{font:12px monospace}";
constexpr std::string_view page_end = "</body>\n</html>\n";

std::string escape_html(std::string_view text) {
  std::string escaped;
  for (const char c : to_utf8(text)) {
    if (std::string_view("&<>\"'").contains(c))
      escaped += fmt::format("&#{};", static_cast<int>(c));
    else
      escaped += c;
  }
  return escaped;
}

/// The path, with a link for each of its parts.
std::string breadcrumbs(const Target& target) {
  std::string url = encode_url(target.root_path());
  if (target.origin == Target::Origin::subdomain) url = "//" + target.host + url;
  if (target.origin == Target::Origin::dnslink) url = "//" + target.host;
  std::string html = fmt::format("/{}/<a href=\"{}{}\">{}</a>", target.is_name ? "ipns" : "ipfs", escape_html(url),
                                 target.origin == Target::Origin::dnslink ? "/" : "", escape_html(target.root));
  // Each link repeats the segments before it, so a deep path has links for its first ones only.
  constexpr size_t linked_segments_max = 16;
  for (size_t at = 0; at < target.segments.size(); ++at) {
    const std::string name = escape_html(target.segments[at]);
    url += encode_segments(std::span(target.segments).subspan(at, 1));
    html += at < linked_segments_max ? fmt::format("/<a href=\"{}\">{}</a>", escape_html(url), name) : '/' + name;
  }
  return html;
}

std::string page_start(const Target& target, std::string_view heading) {
  std::string path = target.root_path();
  for (const std::string& segment : target.segments) path += '/' + segment;
  return fmt::format(
      "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
      "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
      "<title>{}</title>\n<style>{}</style>\n</head>\n<body>\n<h1>{} {}</h1>\n",
      escape_html(path), page_style, heading, breadcrumbs(target));
}

std::string size_for_people(uint64_t bytes) {
  if (bytes < 1000) return fmt::format("{} B", bytes);
  double size = static_cast<double>(bytes) / 1000;
  size_t unit = 0;
  for (; size >= 1000; ++unit) size /= 1000;
  return fmt::format("{:.1f} {}B", size, "kMGTPE"[unit]);
}

}  // namespace

DirectoryPage::DirectoryPage(BlockSource& source, UnixfsNode directory, Target target)
    : target_(std::move(target)),
      url_path_(escape_html(target_.url_path())),
      piece_(page_start(target_, "Index of") +
             fmt::format("<p><code>{}</code> · <a href=\"?format=tar\">tar</a> · <a href=\"?format=car\">CAR</a></p>\n"
                         "<table>\n",
                         directory.cid)),
      listing_(source, std::move(directory)) {
  if (!target_.segments.empty())
    piece_ += fmt::format("<tr><td colspan=\"3\"><a href=\"{}/..\">..</a></td></tr>\n", url_path_);
}

std::string DirectoryPage::row(const UnixfsEntry& entry) const {
  const std::string segment = encode_segments({&entry.name, 1});
  std::string cid_link;
  if (target_.origin == Target::Origin::dnslink) {
    // The site's host serves no other root.
    cid_link = fmt::format(R"(href="https://cid.ipfs.tech/#{}" target="_blank" rel="noreferrer noopener")", entry.cid);
  } else {
    const std::string host = target_.origin == Target::Origin::subdomain ? "//" + escape_html(target_.host) : "";
    cid_link = fmt::format(R"(href="{}/ipfs/{}?filename={}")", host, entry.cid, percent_encode(segment.substr(1)));
  }
  return fmt::format(
      "<tr><td><a href=\"{}{}\">{}</a></td><td><a class=\"ipfs-hash\" translate=\"no\" "
      "{}>{}</a></td><td>{}</td></tr>\n",
      url_path_, escape_html(segment), escape_html(entry.name), cid_link, entry.cid, size_for_people(entry.tsize));
}

Task<Result<Bytes>> DirectoryPage::next() {
  while (!has_ended_ && piece_.size() < piece_bytes_min) {
    if (written_entries_ < entries_.size()) {
      piece_ += row(entries_[written_entries_++]);
      continue;
    }
    CO_TRY(entries_, co_await listing_.next());
    written_entries_ = 0;
    has_ended_ = entries_.empty();
    if (has_ended_) piece_ += fmt::format("</table>\n{}", page_end);
  }
  co_return std::exchange(piece_, {});
}

std::string block_page(const Target& target, const Cid& cid, BytesView block) {
  std::string page = page_start(target, "Block of");
  page += fmt::format(
      "<p><code>{}</code> · {} of {} · <a href=\"?format=raw\">block</a> · <a href=\"?format=car\">CAR</a></p>\n", cid,
      size_for_people(block.size()), multicodec_name(cid.codec));
  if (block.size() <= previewed_bytes_max) {
    const Result<Node> value = decode_node(cid.codec, block);
    page += fmt::format("<pre>{}</pre>\n", escape_html(value ? encode_dag_json(*value) : value.error().message));
  }
  return page.append(page_end);
}

}  // namespace asterism::content::web
