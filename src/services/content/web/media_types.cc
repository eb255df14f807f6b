#include "services/content/web/media_types.h"

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "front/http/http_message.h"
#include "services/content/ipld/dag_json.h"

namespace asterism::content::web {

namespace {

using namespace std::string_view_literals;

// Pages declare their own character set.
constexpr std::string_view html_type = "text/html", text_type = "text/plain; charset=utf-8";

struct KnownType {
  std::string_view media_type;
  std::string_view extensions;  // each between spaces
  BytesView signature{};        // of the first bytes, where '?' stands for any byte
};

constexpr KnownType known_types[] = {
    {html_type, " html htm "},
    {text_type, " txt log "},
    {"text/css; charset=utf-8", " css "},
    {"text/csv; charset=utf-8", " csv "},
    {"text/javascript; charset=utf-8", " js mjs cjs "},
    {"text/markdown; charset=utf-8", " md "},
    {"text/vtt; charset=utf-8", " vtt "},
    {"text/xml", " xml "},
    {"application/atom+xml", " atom "},
    {"application/epub+zip", " epub "},
    {"application/gzip", " gz tgz ", "\x1f\x8b\x08"},
    {"application/json", " json map "},
    {"application/manifest+json", " webmanifest "},
    {"application/pdf", " pdf ", "%PDF-"},
    {"application/rss+xml", " rss "},
    {"application/vnd.apple.mpegurl", " m3u8 ", "#EXTM3U"},
    {"application/wasm", " wasm ", "\0asm"sv},
    {"application/x-tar", " tar "},
    {"application/xhtml+xml", " xhtml "},
    {"application/zip", " zip ", "PK\x03\x04"},
    {"application/zstd", " zst ", "\x28\xb5\x2f\xfd"},
    {"audio/flac", " flac ", "fLaC"},
    {"audio/mp4", " m4a ", "????ftypM4A"},
    {"audio/mpeg", " mp3 ", "ID3??\0"sv},
    {"audio/ogg", " ogg oga opus ", "OggS\0"sv},
    {"audio/wav", " wav ", "RIFF????WAVE"},
    {"font/otf", " otf "},
    {"font/ttf", " ttf "},
    {"font/woff", " woff ", "wOFF"},
    {"font/woff2", " woff2 ", "wOF2"},
    {"image/avif", " avif ", "????ftypavif"},
    {"image/bmp", " bmp "},
    {"image/gif", " gif ", "GIF8?a"},
    {"image/heic", " heic ", "????ftypheic"},
    {"image/jpeg", " jpg jpeg ", "\xff\xd8\xff"},
    {"image/png", " png ", "\x89PNG\r\n\x1a\n"},
    {"image/svg+xml", " svg "},
    {"image/webp", " webp ", "RIFF????WEBP"},
    {"image/x-icon", " ico "},
    {"video/quicktime", " mov ", "????ftypqt"},
    {"video/mp4", " mp4 m4v ", "????ftyp"},  // after the other signatures with "ftyp"
    {"video/webm", " webm ", "\x1a\x45\xdf\xa3"},
};

bool has_signature(BytesView start, BytesView signature) {
  const auto fits = [](char wanted, char found) { return wanted == '?' || wanted == found; };
  return !signature.empty() && std::ranges::equal(signature, start.substr(0, signature.size()), fits);
}

/// WHATWG's MIME Sniffing, section 3.
bool is_binary_byte(char c) { return static_cast<uint8_t>(c) < 0x20 && !"\t\n\f\r\x1b"sv.contains(c); }

/// The tags of WHATWG's MIME Sniffing, section 7.1. The text is in lower case.
bool begins_with_html(std::string_view text) {
  const std::string_view tag = text.substr(0, text.find_first_of(" >\r\n"));
  if (text.starts_with("<!doctype html") || text.starts_with("<!--")) return true;
  for (const std::string_view known : {"<html", "<head", "<script", "<iframe", "<h1", "<div", "<font", "<table", "<a",
                                       "<style", "<title", "<b", "<body", "<br", "<p"})
    if (tag == known) return true;
  return false;
}

bool begins_with_json(BytesView start) {
  std::string compact(start);
  std::erase_if(compact, [](char c) { return " \t\r\n"sv.contains(c); });
  if (!compact.starts_with('{') && !compact.starts_with('[')) return false;
  if (start.size() < sniffed_bytes) return decode_json(start).has_value();
  return compact.starts_with("{\"") || compact.starts_with("[{") || compact.starts_with("[\"");
}

}  // namespace

std::string_view media_type_of_name(std::string_view name) {
  const size_t dot = name.rfind('.');
  if (dot == name.npos || name.substr(dot).contains(' ')) return "";
  const std::string word = ' ' + folded(name.substr(dot + 1)) + ' ';
  for (const KnownType& known : known_types)
    if (known.extensions.contains(word)) return known.media_type;
  return "";
}

std::string_view sniff_media_type(BytesView start) {
  start = start.substr(0, sniffed_bytes);
  for (const KnownType& known : known_types)
    if (has_signature(start, known.signature)) return known.media_type;
  if (std::ranges::any_of(start, is_binary_byte)) return "application/octet-stream";
  std::string text = folded(start.substr(start.starts_with("\xef\xbb\xbf") ? 3 : 0));
  text.erase(0, text.find_first_not_of(" \t\r\n"));
  const bool is_xml = text.starts_with("<?xml");
  if (text.starts_with("<svg") || (is_xml && text.contains("<svg"))) return "image/svg+xml";
  if (is_xml) return "text/xml";
  if (begins_with_html(text)) return html_type;
  return begins_with_json(start) ? "application/json" : text_type;
}

std::string content_disposition(bool is_attachment, std::string_view name) {
  const std::string_view kind = is_attachment ? "attachment" : "inline";
  if (name.empty()) return std::string(kind);
  const std::string utf8 = to_utf8(name);
  std::string ascii;
  for (const char c : utf8) {
    const auto byte = static_cast<uint8_t>(c);
    if (!is_continuation(c)) ascii += byte < 0x20 || byte > 0x7e || c == '"' || c == '\\' ? '_' : c;
  }
  return fmt::format("{}; filename=\"{}\"; filename*=UTF-8''{}", kind, ascii, percent_encode(utf8));
}

}  // namespace asterism::content::web
