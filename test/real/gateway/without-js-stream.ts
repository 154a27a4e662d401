// Stands for a Node.js that has removed a private method of the TLS bridge.
import { findJsStream } from '../../../src/host/tls/js-stream.ts';

findJsStream()!.prototype.emitEOF = undefined;
