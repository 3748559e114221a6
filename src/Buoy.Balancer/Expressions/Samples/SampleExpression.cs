namespace Buoy.Balancer.Expressions.Samples;

/// <summary>A fetch and its converters, ready to run. It is immutable once all references are resolved.</summary>
internal sealed class SampleExpression(
    FetchEntry fetch, SampleArguments arguments,
    IReadOnlyList<(ConverterEntry Entry, SampleArguments Arguments)> converters,
    string text)
{
    private readonly (ConverterEntry Entry, SampleArguments Arguments)[] _converters = [.. converters];

    public FetchEntry Fetch { get; } = fetch;

    public SampleArguments Arguments { get; } = arguments;

    public IReadOnlyList<(ConverterEntry Entry, SampleArguments Arguments)> Converters => _converters;

    /// <summary>The expression as written.</summary>
    public string Text { get; } = text;

    /// <summary>The type of the result. Any means that it is known only at run time.</summary>
    public SampleType Type
    {
        get
        {
            var type = Fetch.Type;
            foreach (var (entry, _) in _converters)
            {
                type = entry.Output;
            }

            return type;
        }
    }

    /// <summary>The places in which the expression may be used.</summary>
    public SamplePlaces Places => Fetch.Source.Places();

    /// <summary>
    /// Fetches and converts one value; for a header without an occurrence number, that is the last. Returns false if
    /// there is no sample. The flag MayChange then means that waiting may help.
    /// </summary>
    public bool Evaluate(SampleScope scope, out Sample sample)
    {
        sample = default;
        scope.Iterate = false;
        return Run(scope, ref sample);
    }

    /// <summary>Fetches and converts one value, and casts it to a type.</summary>
    public bool Evaluate(SampleScope scope, SampleType type, out Sample sample) =>
        Evaluate(scope, out sample) && SampleCasts.Apply(scope, ref sample, type);

    /// <summary>
    /// Gets the first value if <paramref name="sample"/> is zeroed, and otherwise the next one. This is how an ACL sees
    /// all values of a header. The flag NotLast means that another follows. Returns false if there is no value or it
    /// could not be converted, which ends the search.
    /// </summary>
    public bool Next(SampleScope scope, ref Sample sample)
    {
        long cursor = sample.Cursor;
        sample = default;
        sample.Cursor = cursor;
        scope.Iterate = true;
        return Run(scope, ref sample);
    }

    private bool Run(SampleScope scope, ref Sample sample)
    {
        if ((scope.Fetched?.Recall(scope, this, ref sample) != true && !Fetch.Run(scope, Arguments, ref sample))
            || !Convert(scope, ref sample))
        {
            sample.Flags &= ~SampleFlags.NotLast;
            return false;
        }

        return true;
    }

    /// <summary>Runs only its converters, on that sample.</summary>
    public bool Convert(SampleScope scope, ref Sample sample)
    {
        foreach (var (entry, arguments) in _converters)
        {
            if (!SampleCasts.Apply(scope, ref sample, entry.Input) || !entry.Run(scope, arguments, ref sample))
            {
                return false;
            }
        }

        return true;
    }
}
