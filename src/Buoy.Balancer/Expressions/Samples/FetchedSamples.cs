using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// The results of fetches that ran early, while their source, such as the server connection, still existed. The memory
/// is reused.
/// </summary>
internal sealed class FetchedSamples
{
    private readonly List<(SampleExpression Expression, Sample Value)> _samples = [];
    private readonly List<RetainedText> _texts = [];

    public void Clear() => _samples.Clear();

    public void Fetch(SampleScope scope, SampleExpression expression)
    {
        var sample = default(Sample);
        if (expression.Fetch.Run(scope, expression.Arguments, ref sample))
        {
            if (_texts.Count == _samples.Count)
            {
                _texts.Add(new());
            }

            _texts[_samples.Count].Set(HasBytes(sample) ? sample.Bytes : default);
            _samples.Add((expression, sample));
        }
    }

    public bool Recall(SampleScope scope, SampleExpression expression, ref Sample sample)
    {
        for (int i = 0; i < _samples.Count; i++)
        {
            if (_samples[i].Expression == expression)
            {
                sample = _samples[i].Value;
                return !HasBytes(sample) || sample.SetCopy(scope, _texts[i].Bytes, sample.Type);
            }
        }

        return false;
    }

    private static bool HasBytes(in Sample sample) => sample.Type is SampleType.Str or SampleType.Bin;
}
