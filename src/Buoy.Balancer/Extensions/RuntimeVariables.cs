using System.Text;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Extensions;

/// <summary>One thread's cache of variable names that scripts and agents give at run time.</summary>
internal sealed class RuntimeVariables
{
    private const int MaxName = 512;
    private readonly Dictionary<string, VariableName> _known = [];

    /// <summary>
    /// Looks up or creates a variable name. Returns null without an error if the name is new and <c>create</c> is
    /// false.
    /// </summary>
    public VariableName? Find(string prefix, ReadOnlySpan<byte> name, bool create, out string error)
    {
        error = name.Length > MaxName ? $"a variable's name has at most {MaxName} characters" : "";
        if (error.Length > 0)
        {
            return null;
        }

        Span<char> text = stackalloc char[prefix.Length + name.Length];
        prefix.CopyTo(text);
        _ = Encoding.Latin1.GetChars(name, text[prefix.Length..]);
        if (_known.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text, out var known))
        {
            return known;
        }

        const int MaxNames = 100_000;
        string whole = new(text);
        var found = VariableName.Parse(whole, out error, create ? MaxNames : 0);
        if (found is null && create && error.Length == 0)
        {
            error = $"there are {MaxNames} variable names already";
        }

        if (found is { } value)
        {
            _known[whole] = value;
        }

        return found;
    }
}
