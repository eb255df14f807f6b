// SASLprep (RFC 4013), which some clients of SCRAM apply to a password. Pure.
#pragma once

#include <string>
#include <string_view>

namespace asterism {

/// Maps and normalizes the password. Returns it unchanged if it is not UTF-8, or if nothing would be left of it.
/// Prohibited characters are not checked: clients send such a password unprepared, or not at all.
std::string saslprep(std::string_view password);

}  // namespace asterism
