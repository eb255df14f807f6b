#include "services/keys/resp/slot.h"

#include <boost/crc.hpp>

namespace asterism::keys::resp {

uint32_t slot_of(BytesView key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close != BytesView::npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
  boost::crc_xmodem_t crc;
  crc.process_bytes(key.data(), key.size());
  return crc.checksum() % slots;
}

}  // namespace asterism::keys::resp
