// Stands for a Node.js that has removed a private method of the TLS bridge.
import { findJsStream } from '../../../src/nodejs/tls/js-stream.ts';

findJsStream()!.prototype.emitEOF = undefined;
