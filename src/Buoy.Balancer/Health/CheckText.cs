using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Health;

/// <summary>
/// Text of a check: literal, or a log-format that is evaluated when it is needed (configuration manual 8.2.6).
/// </summary>
/// <param name="Text">
/// The text as written in the configuration. It appears in messages, and is the value of a literal.
/// </param>
public sealed record CheckText(string Text)
{
    /// <summary>The parsed format, or null if the text is a literal.</summary>
    internal IFormatString? Format { get; init; }

    /// <summary>Returns the text's value at this point of the check, in Latin-1.</summary>
    internal string Evaluate(CheckSamples? samples)
    {
        if (Format is { } f && samples is not null)
        {
            return samples.Text(f);
        }

        return Text;
    }
}
