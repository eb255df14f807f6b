// A transaction of Bitcoin's main chain that several tests use.
#pragma once

#include "services/ledgers/bitcoin/transaction.h"

namespace asterism::bitcoin {

/// The first payment between two people, in block 170. It spends an output of 50 bitcoins to the key that also gets the
/// change.
inline constexpr std::string_view first_payment_hex =
    "0100000001c997a5e56e104102fa209c6a852dd90660a20b2d9c352423edce25857fcd3704000000004847304402204e45e16932b8af514961"
    "a1d3a1a25fdf3f4f7732e9d624c6c61548ab5fb8cd410220181522ec8eca07de4860a4acdd12909d831cc56cbbac4622082221a8768d1d0901"
    "ffffffff0200ca9a3b00000000434104ae1a62fe09c5f51b13905f07f06b99a2f7159b2225f374cd378d71302fa28414e7aab37397f554a7df"
    "5f142c21c1b7303b8a0626f1baded5c72a704f7e6cd84cac00286bee0000000043410411db93e1dcdb8a016b49840f8c53bc1eb68a382e97b1"
    "482ecad7b148a6909a5cb2e0eaddfb84ccf9744464f82e160bfa9b8b64f9d4c03f999b8643f656b412a3ac00000000";

inline Transaction first_payment() {
  Bytes bytes;
  from_hex(first_payment_hex, bytes);
  return decode_transaction(bytes).value();
}

}  // namespace asterism::bitcoin
