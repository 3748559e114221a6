using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>
/// <c>sample RANGES:SIZE</c> of a log line (configuration manual 4.2 "log"). Out of every SIZE consecutive messages,
/// only those whose position is in one of the ranges are sent.
/// </summary>
public sealed record LogSampling(IReadOnlyList<(int Low, int High)> Ranges, int Size)
{
    /// <summary>Parses the argument. The error messages are HAProxy's.</summary>
    internal static LogSampling Parse(string text)
    {
        int colon = text.IndexOf(':');
        if (colon < 0)
        {
            throw new ConfigurationException("Missing sample size");
        }

        string ranges = text[..colon];
        string sizeText = text[(colon + 1)..];
        long size = Units.Atol(sizeText, out string rest);
        if (size is <= 0 or > int.MaxValue || rest.Length > 0)
        {
            throw new ConfigurationException(
                $"the sample '{ranges}' needs a whole number after its colon, but has '{sizeText}'");
        }

        var list = new List<(int Low, int High)>();
        foreach (string range in ranges.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] ends = range.Split('-', 2);
            int low = Number(ends[0]);
            int high = ends.Length > 1 ? Number(ends[1]) : low;
            if (low < 1 || high < low)
            {
                throw new ConfigurationException($"wrong sample range '{range}'");
            }

            list.Add((low, high));
        }

        if (list.Count == 0)
        {
            throw new ConfigurationException("no sampling ranges given");
        }

        list.Sort();
        for (int i = 1; i < list.Count; i++)
        {
            if (list[i].Low <= list[i - 1].High)
            {
                throw new ConfigurationException("ranges are overlapping");
            }
        }

        if (size < list[^1].High)
        {
            throw new ConfigurationException(
                $"the ranges go up to {list[^1].High}, which is beyond the sample's size {size}");
        }

        return new LogSampling(list, (int)size);
    }

    /// <summary>Returns true if message number <paramref name="n"/>, counted from 0, is to be sent.</summary>
    public bool Takes(long n)
    {
        int at = (int)(n % Size) + 1;
        for (int i = 0; i < Ranges.Count; i++)
        {
            var (low, high) = Ranges[i];
            if (at >= low && at <= high)
            {
                return true;
            }
        }

        return false;
    }

    private static int Number(string text)
    {
        long n = Units.Atol(text, out string rest);
        if (n is > 0 and <= int.MaxValue && rest.Length == 0)
        {
            return (int)n;
        }

        return 0;
    }
}
