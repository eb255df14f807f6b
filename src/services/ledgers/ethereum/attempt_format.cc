#include "services/ledgers/ethereum/attempt_format.h"

namespace asterism::ledgers {

namespace {

constexpr std::string_view unknown_prefix = "unknown of the other chain: ";

}  // namespace

Result<Bytes> encode_attempt(Result<Attempt> attempt) {
  TRY(Attempt outcome, std::move(attempt));
  if (auto* unknown = std::get_if<Unknown>(&outcome))
    return fail(Error{ErrorCode::not_found, std::string(unknown_prefix) + encode_record(*unknown)});
  return std::get<Bytes>(std::move(outcome));
}

Result<Attempt> decode_attempt(Result<Bytes> outcome) {
  if (outcome) return std::move(*outcome);
  const Error& error = outcome.error();
  if (error.code != ErrorCode::not_found || !error.message.starts_with(unknown_prefix)) return fail(error);
  Result<Unknown> unknown = decode_record<Unknown>(BytesView(error.message).substr(unknown_prefix.size()));
  if (!unknown) return fail(error);
  return std::move(*unknown);
}

}  // namespace asterism::ledgers
