// What contracts compiled from Solidity say to people: why they revert, and what they print with console.log.
#pragma once

#include <optional>

#include "services/ledgers/types.h"

namespace asterism::ledgers {

/// The size behind a type's name: 32 in bytes32. 0 where it is no such type.
size_t abi_size(std::string_view type, std::string_view name);
/// Returns one of a list of values in the contract ABI's encoding, as text. Nothing where the bytes lack it.
std::optional<std::string> abi_text(BytesView encoded, size_t index, std::string_view type);

/// The message of require() and revert(), or what a panic means. Nothing for custom errors, which only their contract's
/// interface explains.
std::optional<std::string> revert_reason(BytesView output);

/// Calls to this address, at which there is nothing, print.
inline constexpr Address console_address{
    {0, 0, 0, 0, 0, 0, 0, 0, 0, 0x63, 0x6f, 0x6e, 0x73, 0x6f, 0x6c, 0x65, 0x2e, 0x6c, 0x6f, 0x67}};
/// The line that such a call prints. Nothing where it is none of the library's functions.
std::optional<std::string> console_line(BytesView input);

/// With the capitals that guard against typing errors (EIP-55).
std::string to_checksummed(const Address& address);

}  // namespace asterism::ledgers
