// The settings of ledgers. Each is the same on every node.
#pragma once

#include "front/http/url.h"
#include "front/service/service_settings.h"
#include "services/ledgers/extended_key.h"

namespace asterism::ledgers {

inline constexpr std::string_view mining_modes[] = {"instant", "work"};
inline constexpr ServiceSetting ethereum_mining{
    .name = "ethereum_mining",
    .standard = "instant",
    .choices = mining_modes,
    .option = "--mining",
    .help =
        "How Ethereum's blocks are made: instant, one chain of the cluster, or work, a chain that its nodes mine as "
        "untrusted peers (instant)"};

inline Status check_fork_url(std::string_view text) {
  TRY_STATUS(parse_url(text));
  return {};
}
inline constexpr ServiceSetting ethereum_fork_url{
    .name = "ethereum_fork_url",
    .check = check_fork_url,
    .reaches_outside = true,
    .option = "--fork-url",
    .help = "JSON-RPC of another chain, from whose state the developers' chain begins"};

inline constexpr ServiceSetting ethereum_fork_block{.name = "ethereum_fork_block",
                                                    .type = ServiceSetting::Type::number,
                                                    .needs = &ethereum_fork_url,
                                                    .option = "--fork-block-number",
                                                    .help = "After which of its blocks (the latest)"};

inline constexpr ServiceSetting ethereum_chain_id{
    .name = "ethereum_chain_id",
    .type = ServiceSetting::Type::number,
    .least = 1,
    .most = 4'503'599'627'370'476,  // so that the v of signatures fits JavaScript's numbers
    .option = "--chain-id",
    .help = "The id of the developers' chain (31337, or that of the forked chain)"};

inline constexpr ServiceSetting ethereum_base_fee{.name = "ethereum_base_fee",
                                                  .type = ServiceSetting::Type::number,
                                                  .option = "--base-fee",
                                                  .help = "The base fee of its first block, in wei (1000000000)"};

inline constexpr ServiceSetting ethereum_code_size_limit{.name = "ethereum_code_size_limit",
                                                         .type = ServiceSetting::Type::number,
                                                         .standard = "24576",
                                                         .least = 1,
                                                         .most = 256 << 10,
                                                         .option = "--code-size-limit",
                                                         .help = "The most bytes of a contract's code (24576)"};

/// In ethereum/genesis_file.cc.
Status check_genesis(std::string_view text);
inline constexpr ServiceSetting ethereum_genesis_json{
    .name = "ethereum_genesis_json",
    .check = check_genesis,
    .option = "--genesis",
    .help = "A genesis.json, whose first block and accounts the developers' chain begins with"};

inline Status check_mnemonic(std::string_view text) {
  TRY_STATUS(ExtendedKey::of_mnemonic(text));
  return {};
}
inline constexpr ServiceSetting ethereum_mnemonic{
    .name = "ethereum_mnemonic",
    .check = check_mnemonic,
    .option = "--mnemonic",
    .help = "The words from which its ten funded accounts follow (test test ... junk)"};

}  // namespace asterism::ledgers
