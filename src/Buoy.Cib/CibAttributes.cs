using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>The common attributes of the CIB's elements. Each is null if the element does not have it.</summary>
public static class CibAttributes
{
    extension(XElement element)
    {
        public string? Id => (string?)element.Attribute("id");

        /// <summary>The id of the element that this one stands for.</summary>
        public string? IdRef => (string?)element.Attribute("id-ref");

        /// <summary>The attribute <c>name</c>. <see cref="XElement.Name"/> is the element's tag.</summary>
        public string? NameAttribute => (string?)element.Attribute("name");

        /// <summary>The attribute <c>value</c>. <see cref="XElement.Value"/> is the element's text.</summary>
        public string? ValueAttribute => (string?)element.Attribute("value");

        /// <summary>The agent of a primitive, or the kind of a node or of a rule's comparison.</summary>
        public string? TypeAttribute => (string?)element.Attribute("type");

        public string? NodeName => (string?)element.Attribute("uname");

        public string? AgentClass => (string?)element.Attribute("class");

        public string? AgentProvider => (string?)element.Attribute("provider");

        /// <summary>The id of the template that a primitive inherits from.</summary>
        public string? TemplateRef => (string?)element.Attribute("template");

        /// <summary>The id of the resource that a constraint applies to.</summary>
        public string? ResourceRef => (string?)element.Attribute("rsc");

        /// <summary>The id of a colocation's primary resource.</summary>
        public string? WithResourceRef => (string?)element.Attribute("with-rsc");

        public string? Score => (string?)element.Attribute("score");

        public string? Role => (string?)element.Attribute("role");

        public string? Operation => (string?)element.Attribute("operation");

        public string? Interval => (string?)element.Attribute("interval");
    }
}
