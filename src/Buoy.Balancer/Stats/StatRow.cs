using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Stats;

/// <summary>One row of the statistics. A column that does not apply to the row's object is null.</summary>
public sealed class StatRow
{
    /// <summary>Marks a column whose value is in <see cref="_numbers"/>. It is compared by reference.</summary>
    private static readonly string IsNumber = new('#', 1);

    private readonly string?[] _texts = new string?[StatFields.Count];
    private readonly long[] _numbers = new long[StatFields.Count];

    /// <summary>Whether the row describes a frontend, backend, server or listener.</summary>
    public StatObject Type { get; private set; }

    public ProxyConfig Proxy { get; private set; } = null!;

    /// <summary>The ID of the server or listener, or 0 in other rows.</summary>
    public int Id { get; private set; }

    /// <summary>A server with health checks.</summary>
    public bool Checked { get; private set; }

    /// <summary>A column by position.</summary>
    public string? this[int position] =>
        NumberAt(position) is { } number ? number.ToString(CultureInfo.InvariantCulture) : _texts[position];

    /// <summary>A column by name.</summary>
    public string? this[string name]
    {
        get => this[StatFields.Position[name]];
        set => _texts[StatFields.Position[name]] = value;
    }

    public bool Has(int position) => _texts[position] is not null;

    /// <summary>Returns null unless the column has a number.</summary>
    public long? NumberAt(int position) => ReferenceEquals(_texts[position], IsNumber) ? _numbers[position] : null;

    /// <inheritdoc cref="NumberAt"/>
    public long? Number(string name) => NumberAt(StatFields.Position[name]);

    /// <summary>Sets a number.</summary>
    public void Set(string name, long value)
    {
        int position = StatFields.Position[name];
        _texts[position] = IsNumber;
        _numbers[position] = value;
    }

    /// <summary>Sets the modules' columns to 0.</summary>
    public void ZeroModules()
    {
        _texts.AsSpan(StatFields.FirstOfModules).Fill(IsNumber);
        _numbers.AsSpan(StatFields.FirstOfModules).Clear();
    }

    /// <summary>Appends a column as it is, and makes no string of a number.</summary>
    public StringBuilder AppendTo(StringBuilder text, int position) =>
        NumberAt(position) is { } number ? text.Append(number) : text.Append(_texts[position]);

    /// <summary>Empties the row, and makes it that of another object.</summary>
    internal void Begin(StatObject type, ProxyConfig proxy, int id, bool isChecked)
    {
        Array.Clear(_texts);
        Type = type;
        Proxy = proxy;
        Id = id;
        Checked = isChecked;
    }
}
