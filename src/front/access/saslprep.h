// SASLprep (RFC 4013), which some clients of SCRAM apply to a password. Pure.
#pragma once

#include <string>
#include <string_view>

namespace asterism {

/// Maps and normalizes the password. One that is no UTF-8, or of which nothing would be left, stays as it is. It does
/// not look for prohibited characters: clients send such a password unprepared, or not at all.
std::string saslprep(std::string_view password);

}  // namespace asterism
