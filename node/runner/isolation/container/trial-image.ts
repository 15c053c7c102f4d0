import { mkdirSync, writeFileSync } from 'node:fs';
import type { ContainerImage } from '../../protocol/container-image.ts';

/** The number of the processor in ELF, and its instructions for `exit(0)`. */
const X64 = { machine: 62, code: '31ff b83c000000 0f05' }; // xor edi, edi; mov eax, 60; syscall
const ARM64 = { machine: 183, code: '000080d2 a80b80d2 010000d4' }; // mov x0, 0; mov x8, 93; svc 0

const HEADER_BYTES = 64;
const SEGMENT_HEADER_BYTES = 56;
const ADDRESS = 0x40_0000n;

/**
 * Writes an image whose only file is a program that succeeds. Programs of the machine would need their libraries.
 * @param folder becomes its layer
 * @throws a system error
 */
export function writeTrialImage(folder: string): ContainerImage {
  mkdirSync(folder);
  writeFileSync(`${folder}/true`, executable(process.arch === 'arm64' ? ARM64 : X64), { mode: 0o755 });
  return {
    id: 'trial',
    layers: [folder],
    env: [],
    entrypoint: [],
    command: ['/true'],
    user: '',
    workdir: '',
    ports: [],
  };
}

/** A static executable of one segment, see elf(5). */
function executable({ machine, code }: typeof X64): Buffer {
  const start = HEADER_BYTES + SEGMENT_HEADER_BYTES;
  const file = Buffer.concat([Buffer.alloc(start), Buffer.from(code.replaceAll(' ', ''), 'hex')]);
  file.write('\u007fELF\u0002\u0001\u0001', 'latin1'); // 64 bits, little-endian, version 1
  file.writeUInt16LE(2, 16); // e_type: ET_EXEC
  file.writeUInt16LE(machine, 18); // e_machine
  file.writeUInt32LE(1, 20); // e_version
  file.writeBigUInt64LE(ADDRESS + BigInt(start), 24); // e_entry
  file.writeBigUInt64LE(BigInt(HEADER_BYTES), 32); // e_phoff
  file.writeUInt16LE(HEADER_BYTES, 52); // e_ehsize
  file.writeUInt16LE(SEGMENT_HEADER_BYTES, 54); // e_phentsize
  file.writeUInt16LE(1, 56); // e_phnum
  const segment = file.subarray(HEADER_BYTES);
  segment.writeUInt32LE(1, 0); // p_type: PT_LOAD
  segment.writeUInt32LE(5, 4); // p_flags: PF_R | PF_X
  segment.writeBigUInt64LE(ADDRESS, 16); // p_vaddr
  segment.writeBigUInt64LE(BigInt(file.length), 32); // p_filesz
  segment.writeBigUInt64LE(BigInt(file.length), 40); // p_memsz
  segment.writeBigUInt64LE(0x1_0000n, 48); // p_align
  return file;
}
