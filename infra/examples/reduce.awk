# Word count, reduce side: reads "word<tab>count", where lines of the same word are adjacent; writes "word<tab>sum".
BEGIN { FS = "\t" }

{
    word = $1
    if (NR > 1 && word "" != last "") {
        printf "%s\t%.0f\n", last, sum
        sum = 0
    }
    last = word
    sum += $2
}

END { if (NR > 0) printf "%s\t%.0f\n", last, sum }
