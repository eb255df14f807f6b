// In which form a request wants its content: the Accept header and the parameters. Pure.
#pragma once

#include "front/http/http_message.h"

namespace asterism::content::web {

/// `native`: the content's own form, such as the bytes of a file.
enum class Format : uint8_t { native, raw, car, tar, ipns_record, json, cbor, dag_json, dag_cbor };

struct FormatNames {
  Format format;
  std::string_view parameter, media_type, extension;
};
/// Not for `native`.
const FormatNames& names_of(Format format);

struct CarWishes {
  std::string scope = "all";         // or "block" or "entity"
  std::string entity_bytes = "0:*";  // not checked yet
  bool duplicates = false;
};

struct Wishes {
  Format format = Format::native;
  bool is_negotiated = false;  // the format comes from Accept, and not from the URL
  bool accepts_html = false, accepts_any = false;
  CarWishes car{};
  std::string filename{};
  bool is_download = false;
  bool only_if_cached = false;
};

/// Parameters override Accept. An unknown format is ignored, since pages have parameters of their own.
/// Errors: invalid_argument for the options of a CAR.
Result<Wishes> read_wishes(const HttpRequest& request);

/// The format in which a block of this codec is served; none if that would need a conversion. `native` for UnixFS and
/// unknown codecs. Not for the formats raw, car, tar and ipns_record, which do not depend on the codec.
std::optional<Format> format_for_codec(const Wishes& wishes, uint64_t codec);

}  // namespace asterism::content::web
