using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Filters.Caching;

/// <summary>Parses a cache section (configuration manual 6.2.1).</summary>
internal sealed class CacheParser(ParseContext context, string name)
{
    private const int MaxMegabytes = 4095;
    private CacheConfig _cache = new(name, context.Place);

    public string Name => name;

    public void Parse()
    {
        string k = context.Keyword;
        string a = context[1];
        if (k is not ("total-max-size" or "max-object-size" or "max-age" or "process-vary" or "max-secondary-entries"))
        {
            context.Alert($"unknown keyword '{k}' in 'cache' section");
            return;
        }

        if (!context.AtMost(1))
        {
            return;
        }

        switch (k)
        {
            case "total-max-size":
                Total(a);
                break;
            case "max-age" when a.Length == 0:
                context.WarningTight("'max-age' expects a number of seconds.");
                break;
            case "max-age":
                _cache = _cache with { MaxAge = context.Number(a) };
                break;
            case "max-object-size":
                ObjectSize(a);
                break;
            case "process-vary":
                Vary(a);
                break;
            default:
                Secondary(a);
                break;
        }
    }

    private void Wrong(string text)
    {
        // HAProxy prints only a warning here, but still rejects the configuration.
        context.WarningTight(text);
        context.Fail();
    }

    private void Total(string a)
    {
        if (!uint.TryParse(a, NumberStyles.None, CultureInfo.InvariantCulture, out uint megabytes))
        {
            Wrong($"total-max-size wrong value '{a}'");
        }
        else if (megabytes > MaxMegabytes)
        {
            Wrong($"'total-max-size' expects at most {MaxMegabytes} megabytes, but got {megabytes}");
        }
        else
        {
            _cache = _cache with { Blocks = (int)megabytes * (1024 * 1024 / CacheConfig.BlockSize) };
        }
    }

    private void ObjectSize(string a)
    {
        if (a.Length == 0)
        {
            context.WarningTight("'max-object-size' expects a number of bytes.");
        }

        if (!uint.TryParse(a, NumberStyles.None, CultureInfo.InvariantCulture, out uint size))
        {
            Wrong($"max-object-size wrong value '{a}'");
            return;
        }

        _cache = _cache with { MaxObjectSize = size };
    }

    private void Vary(string a)
    {
        const string Usage = "'process-vary' expects on or off.";
        if (a.Length == 0)
        {
            context.WarningTight(Usage);
        }

        if (a is not ("on" or "off"))
        {
            context.WarningTight(Usage);
            return;
        }

        _cache = _cache with { ProcessVary = a == "on" };
    }

    private void Secondary(string a)
    {
        if (a.Length == 0)
        {
            context.WarningTight("'max-secondary-entries' expects a strictly positive number.");
        }

        if (!int.TryParse(a, NumberStyles.None, CultureInfo.InvariantCulture, out int max) || max == 0)
        {
            Wrong($"max-secondary-entries wrong value '{a}'");
            return;
        }

        _cache = _cache with { MaxSecondaryEntries = max };
    }

    /// <summary>
    /// Called at the end of the section. Reports an error and returns null if the cache cannot be used.
    /// </summary>
    public HttpCache? Build()
    {
        if (_cache.Blocks == 0)
        {
            context.Add(Severity.Alert, $"config : Size not specified for cache '{name}'");
            return null;
        }

        long half = (long)_cache.Blocks * CacheConfig.BlockSize / 2;
        if (_cache.MaxObjectSize > half)
        {
            context.Add(Severity.Alert,
                $"config : 'max-object-size' expects at most {half} bytes, which is half of the cache");
            return null;
        }

        return new HttpCache(_cache);
    }
}
