// Other writers, such as Go, use wide forms for their own purposes. So those of writer.ts count
// only in a signed value: its first field name is wide, or without one its outermost header.

const isText = (tag = 0) => tag >> 5 === 5 || tag >= 0xd9 && tag <= 0xdb;

function signatureOffset(data: Buffer): number {
  const tag = data[0]!;
  const firstKey = tag >> 4 === 8 ? 1 : tag === 0xde ? 3 : tag === 0xdf ? 5 : 0;
  return isText(data[firstKey]) ? firstKey : 0;
}

/** Is there a str 16 for which a shorter header would do? */
export function isWideName(data: Buffer, offset: number): boolean {
  return data[offset] === 0xda && data[offset + 1] === 0;
}

export function isSigned(data: Buffer): boolean {
  const offset = signatureOffset(data);
  if (data[offset] === 0xdf) return data.length > 5; // Go stores an empty struct in this form
  return [0xdb, 0xdd, 0xd3, 0xc6].includes(data[offset]!) || isWideName(data, offset);
}

export function sign(data: Buffer): Buffer {
  const offset = signatureOffset(data);
  const tag = data[offset]!;
  if (tag === 0xdf || isSigned(data)) return data;
  const width = tag < 0xc0 ? 0 : tag === 0xd9 ? 1 : 2;
  const header = Buffer.alloc(5, offset ? 0xdb : tag >> 4 === 9 || tag === 0xdc ? 0xdd : 0xdf);
  header.writeUInt32BE(width ? data.readUIntBE(offset + 1, width) : tag & (offset ? 31 : 15), 1);
  return Buffer.concat([data.subarray(0, offset), header, data.subarray(offset + 1 + width)]);
}
