# What the stock bazaar's answers have of their own (`market/shared.yaml` has the routes).
components:
  schemas:
    OrderPlaced:
      type: object
      required: [data]
      properties:
        data:
          type: object
          required: [transaction_number]
          properties: {transaction_number: {type: integer}}
    OrderShown:
      type: object
      required: [data]
      properties:
        data:
          type: object
          required: [number, name, type, quantity]
          properties:
            number: {type: integer}
            name: {type: string}
            type: {type: string, enum: [buy, sell]}
            quantity: {type: integer}
            lines: {$ref: "#/components/schemas/TradedLines"}
    CopyDropped:
      type: object
      required: [stock_name, message]
      properties: {stock_name: {type: string}, message: {type: string}}
