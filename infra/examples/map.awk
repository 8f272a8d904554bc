# Word count, map side: reads lines, writes "word<tab>count". A word is a maximal run of bytes other than space, \t, \n, \v, \f and \r.
# The line is split but not edited, because gawk's gsub replaces bytes that are not UTF-8.
BEGIN { FS = "[ \t\v\f\r]+" }

{
    for (i = 1; i <= NF; i++) if ($i != "") count[$i ""]++
    if (++lines % 100000 == 0) tell()
}

END { tell() }

# Counts of a part of the input are told and forgotten, so that memory stays small; the reduce side adds them up.
function tell(    word) {
    for (word in count) printf "%s\t%.0f\n", word, count[word]
    split("", count)
}
