// Tile maps of China's provinces and the US states, and the spellings by which a region is recognised.

/**
 * @typedef {{code: string, row: number, column: number, english: string, chinese: ?string}} Tile
 * @typedef {{name: string, columns: number, tiles: Tile[], find: (value: string) => Tile | undefined}} TileMap
 */

const CHINA_GRID = `
  .  .  .  .  .  .  HL
  .  .  .  NM BJ LN JL
  XJ GS NX SX HE TJ .
  XZ QH SN HA SD JS .
  .  SC CQ HB AH ZJ SH
  .  YN GZ HN JX FJ .
  .  .  GX GD HK .  TW
  .  .  HI MO .  .  .`;

// An entry has the ISO 3166-2 code, the English name, the Chinese name, the former numeric code and other spellings.
const PROVINCES = `AH,Anhui,安徽,34; BJ,Beijing,北京,11,Peking; CQ,Chongqing,重庆,50,重慶; FJ,Fujian,福建,35;
  GD,Guangdong,广东,44,廣東; GS,Gansu,甘肃,62,甘肅; GX,Guangxi,广西,45,廣西; GZ,Guizhou,贵州,52,貴州; HA,Henan,河南,41;
  HB,Hubei,湖北,42; HE,Hebei,河北,13; HI,Hainan,海南,46; HK,Hong Kong,香港,91,81,Xianggang; HL,Heilongjiang,黑龙江,23,黑龍江;
  HN,Hunan,湖南,43; JL,Jilin,吉林,22; JS,Jiangsu,江苏,32,江蘇; JX,Jiangxi,江西,36; LN,Liaoning,辽宁,21,遼寧;
  MO,Macao,澳门,92,82,Macau,Aomen,澳門; NM,Inner Mongolia,内蒙古,15,Nei Mongol,Neimenggu,内蒙,內蒙古; NX,Ningxia,宁夏,64,寧夏;
  QH,Qinghai,青海,63; SC,Sichuan,四川,51; SD,Shandong,山东,37,山東; SH,Shanghai,上海,31; SN,Shaanxi,陕西,61,陝西;
  SX,Shanxi,山西,14; TJ,Tianjin,天津,12; TW,Taiwan,台湾,71,台灣,臺灣; XJ,Xinjiang,新疆,65; XZ,Tibet,西藏,54,Xizang;
  YN,Yunnan,云南,53,雲南; ZJ,Zhejiang,浙江,33`;

// What may follow the name of a province: a people, and then the kind of division.
const PEOPLE = /(壮族|壯族|回族|维吾尔族?|維吾爾|zhuang(zu)?|huizu|(?<=ningxia)hui|uygh?ur|weiwuer)$/,
  DIVISION = /(省|市|自治[区區]|特[别別]行政[区區]|province|municipality|city|autonomousregion|sar|sheng|shi|zizhiqu)$/,
  SPECIAL_DIVISION = /(specialadministrativeregion|tebiexingzhengqu)$/;

const US_GRID = `
  AK .  .  .  .  .  .  .  .  .  ME
  .  .  .  .  .  WI .  .  .  VT NH
  WA ID MT ND MN IL MI .  NY MA .
  OR NV WY SD IA IN OH PA NJ CT RI
  CA UT CO NE MO KY WV VA MD DE .
  .  AZ NM KS AR TN NC SC DC .  .
  .  .  .  OK LA MS AL GA .  .  .
  HI .  .  TX .  .  .  .  FL .  .`;

const STATES = `AK,Alaska; AL,Alabama; AR,Arkansas; AZ,Arizona; CA,California; CO,Colorado; CT,Connecticut;
  DC,District of Columbia,,Washington DC; DE,Delaware; FL,Florida; GA,Georgia; HI,Hawaii; IA,Iowa; ID,Idaho;
  IL,Illinois; IN,Indiana; KS,Kansas; KY,Kentucky; LA,Louisiana; MA,Massachusetts; MD,Maryland; ME,Maine; MI,Michigan;
  MN,Minnesota; MO,Missouri; MS,Mississippi; MT,Montana; NC,North Carolina; ND,North Dakota; NE,Nebraska;
  NH,New Hampshire; NJ,New Jersey; NM,New Mexico; NV,Nevada; NY,New York; OH,Ohio; OK,Oklahoma; OR,Oregon;
  PA,Pennsylvania; RI,Rhode Island; SC,South Carolina; SD,South Dakota; TN,Tennessee; TX,Texas; UT,Utah; VA,Virginia;
  VT,Vermont; WA,Washington; WI,Wisconsin; WV,West Virginia; WY,Wyoming`;

/** @type {(text: string) => string} Removes case, tone marks, spaces and punctuation. */
const folded = text =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, '');

/** @type {(name: string, grid: string, entries: string, stem: (spelling: string) => string) => TileMap} */
function tileMap(name, grid, entries, stem) {
  const rows = grid
      .trim()
      .split('\n')
      .map(row => row.trim().split(/ +/)),
    spellings = new Map();
  const tiles = entries.split(/;\s+/).map(entry => {
    const [code, english, chinese, ...others] = entry.split(','),
      row = rows.findIndex(codes => codes.includes(code)),
      tile = { code, english, chinese: chinese || null, row, column: rows[row].indexOf(code) };
    for (const spelling of [code, english, chinese, ...others].filter(Boolean)) {
      // A bare number could mean anything, so a numeric code needs its country.
      if (!/^\d/.test(spelling)) spellings.set(folded(spelling), tile);
      spellings.set(name + folded(spelling), tile);
    }
    return tile;
  });
  return {
    name,
    columns: rows[0].length,
    tiles: tiles.sort((a, b) => a.row - b.row || a.column - b.column),
    find: value => spellings.get(stem(folded(value))),
  };
}

const MAPS = [
  tileMap('cn', CHINA_GRID, PROVINCES, spelling =>
    spelling.replace(/^中[国國]/, '').replace(SPECIAL_DIVISION, '').replace(DIVISION, '').replace(PEOPLE, ''),
  ),
  tileMap('us', US_GRID, STATES, spelling => spelling.replace(/state$/, '')),
];

/**
 * Returns the map that shows these regions, or null. A map must hold most of the customers. It must also know half of
 * the values or ten of its regions, because the codes of other countries' regions can look the same.
 * @type {(regions: {value: string, customers: number}[]) => ?TileMap}
 */
export function mapFor(regions) {
  const count = some => some.reduce((sum, region) => sum + region.customers, 0),
    [best] = MAPS.map(map => ({ map, known: regions.filter(region => map.find(region.value)) })).sort(
      (a, b) => b.known.length - a.known.length,
    );
  const isEnough = best.known.length >= Math.min(10, regions.length / 2);
  return isEnough && count(best.known) > count(regions) / 2 ? best.map : null;
}
