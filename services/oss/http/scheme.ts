import type { TLSSocket } from 'node:tls';
import type { Incoming } from './request.ts';

export const schemeOf = ({ message }: Incoming): 'http' | 'https' => ((message.socket as TLSSocket).encrypted ? 'https' : 'http');
