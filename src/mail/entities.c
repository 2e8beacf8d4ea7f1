/*
 * The names of HTML 4, and those of HTML5 for letters, punctuation, spaces and
 * everyday symbols. The others are mathematical notation.
 */
#include "mail/entities.h"

#include <string.h>

#include "base/attr.h"
#include "mail/html.h"

#define LATIN1_LAST 0xff

/*
 * The names of consecutive characters, each between spaces. A character without
 * a name has "-". Those that mail_html_entity knows need not be here.
 */
static const struct {
	uint32_t first;
	const char *names;
} runs[] = {
	{ 0x9, " Tab NewLine " },
	{ '!', " excl QUOT num dollar percnt AMP - lpar rpar ast plus comma - "
	       "period sol " },
	{ ':', " colon semi LT equals GT quest commat " },
	{ '[', " lsqb bsol rsqb Hat lowbar grave " },
	{ '[', " lbrack - rbrack - UnderBar DiacriticalGrave " },
	{ '*', " midast " },
	{ '{', " lcub verbar rcub " },
	{ '{', " lbrace vert rbrace " },
	{ '|', " VerticalLine " },
	{ 0xa0, " NonBreakingSpace - - - - - - - die COPY - - - - REG - - pm - "
		"- - - - centerdot - - - - - half " },
	{ 0xae, " circledR - - PlusMinus - - - - - CenterDot " },
	{ 0xc5, " angst " },
	{ 0xf7, " div " },
	{ 0x100,
	  " Amacr amacr Abreve abreve Aogon aogon Cacute cacute Ccirc ccirc "
	  "Cdot cdot Ccaron ccaron Dcaron dcaron Dstrok dstrok Emacr emacr - - "
	  "Edot edot Eogon eogon Ecaron ecaron Gcirc gcirc Gbreve gbreve Gdot "
	  "gdot Gcedil - Hcirc hcirc Hstrok hstrok Itilde itilde Imacr imacr - "
	  "- Iogon iogon Idot imath IJlig ijlig Jcirc jcirc Kcedil kcedil "
	  "kgreen Lacute lacute Lcedil lcedil Lcaron lcaron Lmidot lmidot "
	  "Lstrok lstrok Nacute nacute Ncedil ncedil Ncaron ncaron napos ENG "
	  "eng Omacr omacr - - Odblac odblac - - Racute racute Rcedil rcedil "
	  "Rcaron rcaron Sacute sacute Scirc scirc Scedil scedil - - Tcedil "
	  "tcedil Tcaron tcaron Tstrok tstrok Utilde utilde Umacr umacr Ubreve "
	  "ubreve Uring uring Udblac udblac Uogon uogon Wcirc wcirc Ycirc "
	  "ycirc - Zacute zacute Zdot zdot Zcaron zcaron " },
	{ 0x131, " inodot " },
	{ 0x192, " fnof " },
	{ 0x1f5, " gacute " },
	{ 0x2c6, " circ caron " },
	{ 0x2d8, " breve dot ring ogon tilde dblac " },
	{ 0x3a9, " ohm - - - - - - - - - - - epsi - - - - - - - - - - - - "
		 "sigmav - - upsi " },
	{ 0x3d1, " thetasym upsih - - phiv piv " },
	{ 0x401,
	  " IOcy DJcy GJcy Jukcy DScy Iukcy YIcy Jsercy LJcy NJcy TSHcy KJcy - "
	  "Ubrcy DZcy Acy Bcy Vcy Gcy Dcy IEcy ZHcy Zcy Icy Jcy Kcy Lcy Mcy "
	  "Ncy Ocy Pcy Rcy Scy Tcy Ucy Fcy KHcy TScy CHcy SHcy SHCHcy HARDcy "
	  "Ycy SOFTcy Ecy YUcy YAcy acy bcy vcy gcy dcy iecy zhcy zcy icy jcy "
	  "kcy lcy mcy ncy ocy pcy rcy scy tcy ucy fcy khcy tscy chcy shcy "
	  "shchcy hardcy ycy softcy ecy yucy yacy - iocy djcy gjcy jukcy dscy "
	  "iukcy yicy jsercy ljcy njcy tshcy kjcy - ubrcy dzcy " },
	{ 0x2004,
	  " emsp13 emsp14 - numsp puncsp ThinSpace hairsp ZeroWidthSpace - - - "
	  "- hyphen - - - - horbar Vert - OpenCurlyQuote CloseCurlyQuote "
	  "lsquor - OpenCurlyDoubleQuote CloseCurlyDoubleQuote ldquor - dagger "
	  "Dagger bullet - - nldr mldr - - - - - - - - - permil pertenk prime "
	  "Prime " },
	{ 0x200a, " VeryThinSpace NegativeVeryThinSpace - - - - dash - - - - - "
		  "- - - rsquor - - - rdquor - - - ddagger " },
	{ 0x200b, " NegativeThinSpace " },
	{ 0x200b, " NegativeMediumSpace " },
	{ 0x200b, " NegativeThickSpace " },
	{ 0x203e, " oline - - caret - hybull frasl " },
	{ 0x205f, " MediumSpace NoBreak af it ic " },
	{ 0x205f,
	  " ThickSpace - ApplyFunction InvisibleTimes InvisibleComma " },
	{ 0x2105, " incare - - - - - - - - - - - image - ell - - numero copysr "
		  "weierp - - - real - - - - - TRADE " },
	{ 0x2135, " alefsym " },
	{ 0x2153, " frac13 frac23 frac15 frac25 frac35 frac45 frac16 frac56 "
		  "frac18 frac38 frac58 frac78 " },
	{ 0x2190, " larr uarr rarr darr harr varr " },
	{ 0x2190, " leftarrow uparrow rightarrow downarrow leftrightarrow " },
	{ 0x21b5, " crarr " },
	{ 0x21d0, " lArr uArr rArr dArr hArr " },
	{ 0x2200, " forall - part exist - empty - nabla isin notin - ni - - - "
		  "prod - sum minus - - - - lowast - - radic - - prop infin - "
		  "ang - - - - - - and or cap cup int - - - - - - - - there4 - "
		  "- - - - - - sim - - - - - - - - cong - - asymp " },
	{ 0x2260, " ne equiv - - le ge " },
	{ 0x2282, " sub sup nsub - sube supe " },
	{ 0x2295, " oplus - otimes - - - - - - - - - - - - - perp " },
	{ 0x22c5, " sdot " },
	{ 0x2308, " lceil rceil lfloor rfloor " },
	{ 0x25ca, " loz " },
	{ 0x2605, " starf star - - - - - - - phone " },
	{ 0x2640, " female - male " },
	{ 0x2660, " spades - - clubs - hearts diams - - - sung " },
	{ 0x2713, " check - - - cross " },
	{ 0x2713, " checkmark " },
	{ 0x27e8, " lang rang " },
	{ 0xfb00, " fflig filig fllig ffilig ffllig " },
};

static uint32_t find_in_runs(struct slice name)
{
	char word[MAIL_ENTITY_NAME_MAX + sizeof("  ")] = " ";

	if (name.len < 2 || name.len > MAIL_ENTITY_NAME_MAX)
		return 0;
	memcpy(word + 1, name.data, name.len);
	word[1 + name.len] = ' ';
	for (size_t i = 0; i < ARRAY_LEN(runs); i++) {
		const char *found = strstr(runs[i].names, word);
		uint32_t c = runs[i].first;

		if (!found)
			continue;
		for (const char *at = runs[i].names; at < found; at++)
			c += *at == ' ';
		return c;
	}
	return 0;
}

static bool is_legacy_capitals(struct slice name)
{
	return slice_has_word(SLICE_LIT("AMP COPY GT LT QUOT REG"), name);
}

uint32_t mail_entity(struct slice name, bool has_semicolon)
{
	uint32_t c = mail_html_entity(name);

	if (slice_has_prefix(name, SLICE_LIT("#")))
		return c;
	if (has_semicolon || is_legacy_capitals(name))
		return c != 0 ? c : find_in_runs(name);
	return c <= LATIN1_LAST && c != '\'' ? c : 0;
}
