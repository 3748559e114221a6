namespace Buoy.Balancer.Expressions.Samples;

/// <summary>name=value pairs of a query string or a form body.</summary>
internal static unsafe class QueryParameters
{
    /// <summary>
    /// Finds the next parameter with that name at or after <paramref name="at"/>. An empty name matches any parameter.
    /// The sample receives the value and the position at which to continue.
    /// </summary>
    public static bool Find(
        byte* data, int length, int at, byte delimiter, ReadOnlySpan<byte> name, bool anyCase, ref Sample sample)
    {
        if (!FindOne(data, length, at, delimiter, name, anyCase, out int start, out int end))
        {
            return false;
        }

        sample.SetText(data + start, end - start);
        sample.Cursor = end + 1;
        if (FindOne(data, length, end + 1, delimiter, name, anyCase, out _, out _))
        {
            sample.Flags |= SampleFlags.NotLast;
        }

        return true;
    }

    private static bool FindOne(
        byte* data, int length, int at, byte delimiter, ReadOnlySpan<byte> name, bool anyCase, out int start,
        out int end)
    {
        while (at < length)
        {
            end = at;
            while (end < length && data[end] != '&' && data[end] != ';' && data[end] != delimiter)
            {
                end++;
            }

            var pair = new ReadOnlySpan<byte>(data + at, end - at);
            int equals = pair.IndexOf((byte)'=');
            if (equals > 0 && (name.IsEmpty || pair[..equals].SequenceEqual(name)
                || (anyCase && System.Text.Ascii.EqualsIgnoreCase(pair[..equals], name))))
            {
                start = at + equals + 1;
                return true;
            }

            at = end + 1;
        }

        start = end = 0;
        return false;
    }
}
