#include "front/service/json_body.h"

#include <boost/json/parse.hpp>
#include <boost/json/stream_parser.hpp>

#include "engine/runtime/slices.h"

namespace asterism {

Task<boost::json::value> parse_json_body(BytesView text, JsonArena& arena, boost::json::error_code& error) {
  constexpr size_t piece_bytes = 16 << 10;
  if (text.size() <= piece_bytes) co_return boost::json::parse(text, error);
  boost::json::stream_parser parser;
  parser.reset(&arena);
  Slicer slicer;
  for (size_t done = 0; done < text.size(); done += piece_bytes) {
    parser.write(text.substr(done, piece_bytes), error);
    if (error) co_return boost::json::value();
    co_await slicer.after_call();
  }
  parser.finish(error);
  co_return error ? boost::json::value() : parser.release();
}

}  // namespace asterism
