#include "services/content/web/negotiation.h"

#include <charconv>

#include "engine/base/ascii.h"
#include "engine/base/assert.h"
#include "services/content/ipld/cid.h"
#include "services/content/web/text.h"

namespace asterism::content::web {

namespace {

constexpr FormatNames format_names[] = {
    {Format::raw, "raw", "application/vnd.ipld.raw", "bin"},
    {Format::car, "car", "application/vnd.ipld.car", "car"},
    {Format::tar, "tar", "application/x-tar", "tar"},
    {Format::ipns_record, "ipns-record", "application/vnd.ipfs.ipns-record", "ipns-record"},
    {Format::json, "json", "application/json", "json"},
    {Format::cbor, "cbor", "application/cbor", "cbor"},
    {Format::dag_json, "dag-json", "application/vnd.ipld.dag-json", "json"},
    {Format::dag_cbor, "dag-cbor", "application/vnd.ipld.dag-cbor", "cbor"},
};

/// The parameters of the media type of CARs. Empty ones are not given.
struct CarVariant {
  std::string version{}, order{}, dups{};

  bool is_supported() const {
    return (version.empty() || version == "1") && (order.empty() || order == "dfs" || order == "unk") &&
           (dups.empty() || dups == "y" || dups == "n");
  }
};

/// One item of Accept.
struct MediaRange {
  std::string type{};
  int quality = 1000;  // in thousandths
  CarVariant car{};
};

/// RFC 9110 12.4.2.
int parse_quality(std::string_view text) {
  if (!text.starts_with('0')) return 1000;
  std::string digits(text.substr(std::min<size_t>(text.size(), 2), 3));
  digits.resize(3, '0');
  int quality = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), quality);
  return quality;
}

MediaRange parse_media_range(std::string_view text) {
  MediaRange range;
  for (const std::string_view item : list_items(text, ";")) {
    const std::vector<std::string_view> pair = list_items(item, "=\"");
    if (range.type.empty()) range.type = folded(item);
    if (pair.size() != 2) continue;
    const std::string name = folded(pair[0]);
    if (name == "q") range.quality = parse_quality(pair[1]);
    if (name == "version") range.car.version = pair[1];
    if (name == "order") range.car.order = pair[1];
    if (name == "dups") range.car.dups = pair[1];
  }
  return range;
}

Format format_named(std::string_view name, std::string_view FormatNames::* kind) {
  const auto found = std::ranges::find(format_names, name, kind);
  return found == std::end(format_names) ? Format::native : found->format;
}

/// Chooses the first of the best media types, unless the wishes have a format already. Returns the parameters of the
/// chosen one, which are unsupported only if no alternative is offered.
CarVariant read_accept(const HttpRequest& request, Wishes& wishes) {
  const Format fixed = wishes.format;
  CarVariant chosen;
  int best_rank = 0;
  for (const std::string_view item : header_items(request, "accept")) {
    MediaRange range = parse_media_range(item);
    if (range.quality <= 0) continue;
    const bool is_html = range.type == "text/html";
    wishes.accepts_html |= is_html;
    wishes.accepts_any |= range.type == "*/*";
    const Format format = format_named(range.type, &FormatNames::media_type);
    if (format == Format::native && !is_html) continue;
    if (fixed != Format::native && format != fixed) continue;
    const int rank = format == Format::car && !range.car.is_supported() ? 1 : 1 + range.quality;
    if (rank <= best_rank) continue;
    best_rank = rank;
    wishes.format = format;
    chosen = std::move(range.car);
  }
  wishes.is_negotiated = wishes.format != fixed;
  return chosen;
}

Result<CarWishes> read_car_wishes(const HttpRequest& request, CarVariant variant) {
  if (const std::string* version = request.parameter("car-version")) variant.version = *version;
  if (const std::string* order = request.parameter("car-order")) variant.order = *order;
  if (const std::string* dups = request.parameter("car-dups")) variant.dups = *dups;
  if (!variant.is_supported())
    return fail(ErrorCode::invalid_argument, "a CAR has version=1, order=dfs or order=unk, and dups=y or dups=n");
  CarWishes car{.duplicates = variant.dups == "y"};
  if (const std::string* bytes = request.parameter("entity-bytes")) {
    car.entity_bytes = *bytes;
    car.scope = "entity";
  }
  if (const std::string* scope = request.parameter("dag-scope")) car.scope = *scope;
  if (car.scope != "block" && car.scope != "entity" && car.scope != "all")
    return fail(ErrorCode::invalid_argument, "dag-scope must be block, entity or all");
  return car;
}

Format own_format(uint64_t number) {
  if (number == codec::json) return Format::json;
  if (number == codec::cbor) return Format::cbor;
  if (number == codec::dag_json) return Format::dag_json;
  if (number == codec::dag_cbor) return Format::dag_cbor;
  return Format::native;
}

}  // namespace

const FormatNames& names_of(Format format) {
  const auto found = std::ranges::find(format_names, format, &FormatNames::format);
  ASSERT(found != std::end(format_names));
  return *found;
}

Result<Wishes> read_wishes(const HttpRequest& request) {
  Wishes wishes;
  if (const std::string* format = request.parameter("format"))
    wishes.format = format_named(*format, &FormatNames::parameter);
  CarVariant variant = read_accept(request, wishes);
  if (wishes.format == Format::car) {
    TRY(wishes.car, read_car_wishes(request, std::move(variant)));
  }
  if (const std::string* filename = request.parameter("filename")) wishes.filename = *filename;
  if (const std::string* download = request.parameter("download")) wishes.is_download = *download == "true";
  for (const std::string_view directive : header_items(request, "cache-control"))
    wishes.only_if_cached |= folded(directive) == "only-if-cached";
  return wishes;
}

std::optional<Format> format_for_codec(const Wishes& wishes, uint64_t codec) {
  const Format own = own_format(codec), wanted = wishes.format;
  if (wanted == Format::native || wanted == own) return own;
  if (wanted == Format::json && own == Format::dag_json) return wanted;
  if (wanted == Format::cbor && own == Format::dag_cbor) return wanted;
  // A file may hold JSON or CBOR.
  if (own == Format::native && (wanted == Format::json || wanted == Format::cbor)) return own;
  if (wishes.is_negotiated && wishes.accepts_any) return own;
  return std::nullopt;
}

}  // namespace asterism::content::web
