import { USER } from '../../servers/cluster.ts';
import { type Case, differing, type Family } from './case.ts';

const LOGIN = `AUTH ${USER[0]} '${USER[1]}'`;

/** A command that Redis lacks, or has only in a cluster or a Sentinel, beside a similar one. */
const beside = (redis: string, ...all: readonly string[]): Case[] =>
  all.map((commands) => ({ commands, redis, repliesDiffer: true }));

const connections: Family = {
  sizes: [{ name: 'small', elements: 10, bytes: 24 }],
  fill: ({ value }) => [['SET', 'a', value]],
  cases: [
    ...['PING', LOGIN, `RESET; ${LOGIN}`, 'SELECT 1; SELECT 0', 'TIME', 'SET a x; WAIT 0 0'],
    ...['CLIENT SETNAME name', 'CLIENT GETNAME', 'CLIENT SETINFO LIB-NAME name', 'CLIENT REPLY ON'],
    ...['CLIENT NO-EVICT OFF', 'CLIENT NO-TOUCH OFF', 'CLIENT TRACKING OFF'],
    ...['CLIENT KILL ID 999999999', 'CLIENT UNBLOCK 999999999', 'SPUBLISH channel {value}'],
    ...['', 'P', 'S'].map((kind) => `${kind}SUBSCRIBE c{i}; ${kind}UNSUBSCRIBE c{i}`),
    ...['PUBSUB CHANNELS', 'PUBSUB NUMPAT', 'PUBSUB NUMSUB c', 'PUBSUB SHARDCHANNELS'],
    ...['PUBSUB SHARDNUMSUB c', 'COMMAND GETKEYS MSET a 1 b 2', 'CONFIG RESETSTAT'],
    ...['SLOWLOG RESET', 'ACL WHOAMI', 'ACL GENPASS', 'ACL USERS', `ACL DRYRUN ${USER[0]} GET a`],
    ...['FUNCTION LIST', 'FUNCTION FLUSH', "CONFIG SET notify-keyspace-events ''"],
    'ACL SETUSER guest on ~guest:* +get; ACL DELUSER guest',
    ...differing('HELLO 2', 'CLIENT ID', 'CLIENT INFO', 'CLIENT LIST', 'COMMAND', 'COMMAND COUNT'),
    ...differing('COMMAND DOCS', 'COMMAND INFO get', 'COMMAND LIST', 'CONFIG GET maxmemory'),
    ...differing('CONFIG GET *', 'INFO', 'INFO server', 'INFO everything', 'LOLWUT', 'MODULE LIST'),
    ...differing('ROLE', 'SLOWLOG GET', 'SLOWLOG LEN', 'ACL CAT', 'ACL CAT read', 'ACL LIST'),
    ...differing(`ACL GETUSER ${USER[0]}`, 'HOTKEYS GET'),
    { commands: 'SCRIPT DEBUG NO', isOnlyAlone: true },
    { commands: 'EXPLAIN GET a', redis: 'GET a', repliesDiffer: true, isOnlyAlone: true },
    ...differing('ACL LOG', 'LATENCY HISTOGRAM', 'LATENCY LATEST'),
    'HOTKEYS START METRICS 1 CPU; HOTKEYS STOP; HOTKEYS RESET',
    ...beside('GET a', 'READS INDEX GET a', 'READS STALE GET a', 'INDB 0 GET a'),
    ...beside('MULTI; GET a; SET a x; EXEC', 'TRANSACTION 2 GET a 3 SET a x'),
    ...beside('XREAD STREAMS feed $', 'CHANGES a FROM NOW'),
    ...beside('PING', 'CLIENT CAPA redirect', 'READONLY', 'READWRITE', 'ASKING', 'CLUSTER MYID'),
    ...beside('PING', 'CLUSTER KEYSLOT a', 'CLUSTER COUNTKEYSINSLOT 1'),
    ...beside('CLIENT INFO', 'CLUSTER INFO', 'CLUSTER NODES', 'CLUSTER SHARDS', 'CLUSTER SLOTS'),
    ...beside('INFO', 'STATUS', 'MEMBER LIST'),
    ...beside('PING', 'SENTINEL MYID', 'SENTINEL GET-MASTER-ADDR-BY-NAME mymaster'),
    ...beside('INFO replication', 'SENTINEL CKQUORUM mymaster', 'SENTINEL MASTER mymaster'),
    ...beside('INFO replication', 'SENTINEL MASTERS', 'SENTINEL REPLICAS mymaster'),
    ...beside('INFO replication', 'SENTINEL SENTINELS mymaster', 'SENTINEL SLAVES mymaster'),
  ],
};

export const connectionFamilies: readonly Family[] = [connections];
