require("@nomicfoundation/hardhat-ignition");
const { subtask } = require("hardhat/config");
const { TASK_COMPILE_SOLIDITY_GET_SOLC_BUILD } = require("hardhat/builtin-tasks/task-names");

// The compiler comes from npm, so that Hardhat downloads none.
const version = require("solc/package.json").version;
subtask(TASK_COMPILE_SOLIDITY_GET_SOLC_BUILD, async () => (
  { compilerPath: require.resolve("solc/soljson.js"), isSolcJs: true, version, longVersion: version }));

module.exports = {
  solidity: version,
  networks: { localhost: { url: `http://${process.env.NODE_ADDRESS}` } },
};
